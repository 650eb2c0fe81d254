// Package editors has the read-modify-write functions that a node runs on a key as its owner, see protocol.OpEdit. The
// packages that send such edits register them. It may call gate, callback and the registry.
package editors

import (
	"sync/atomic"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// The arguments of an edit begin with one of these numbers. Owners and callers may be of different releases, so an editor
// whose arguments or results change needs a new one.
const (
	Redis byte = iota
	Limit
	count
)

// An Editor returns the new state of a key, or false to decline, so that the caller reads and writes the key
// itself. It runs under the slot's lock, perhaps several times for one edit. args come from a peer, and the result
// may share their memory.
type Editor func(args []byte, d protocol.Draft) (protocol.Draft, bool)

// Config is what the package needs of the node.
type Config struct {
	Caches    *registry.Registry
	Callbacks *callback.Runner
	Gate      *gate.Gate
}

// Table has the editors of one node. All methods may be called from any goroutine.
type Table struct {
	cfg      Config
	byNumber [count]atomic.Pointer[Editor]
}

// New returns a table that declines all edits.
func New(cfg Config) *Table { return &Table{cfg: cfg} }

// Register lets the node run the edits with that number.
func (t *Table) Register(number byte, edit Editor) { t.byNumber[number].Store(&edit) }

// Run runs the editor that the first byte of args selects, and returns the status 0 if that has succeeded. It implements
// protocol.Shared.Edit.
func (t *Table) Run(ref cache.Ref, args []byte, d protocol.Draft) (protocol.Draft, protocol.Status) {
	if len(args) == 0 || args[0] >= count {
		return d, protocol.Declined
	}
	edit := t.byNumber[args[0]].Load()
	// A node that holds the key's update permit is between its read and its write, and each edit would make that write
	// fail. So edits are declined meanwhile, and their callers queue for the permit too.
	if edit == nil || t.cfg.Caches.Numbered(ref.Cache).Permits.IsHeld(ref.Hash) {
		return d, protocol.Declined
	}
	var ok bool
	err := t.cfg.Callbacks.CallHere("an editor", func() error {
		d, ok = (*edit)(args[1:], d)
		return nil
	})
	switch {
	case err != nil: // not Declined, because the caller would then run the same code and panic too
		return d, protocol.Panicked
	case !ok || len(d.Value) > t.cfg.Gate.MaxValue():
		return d, protocol.Declined
	}
	return d, 0
}
