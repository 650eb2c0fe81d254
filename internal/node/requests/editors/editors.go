// Package editors has the functions that a node runs on a key as its owner, see protocol.OpEdit. The packages that
// send such edits register them. It may call gate, callback and the registry.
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

// An Editor returns what an edit makes of a key, or false to leave the edit to its caller. It runs under the slot's lock,
// perhaps several times for one edit. args come from a peer, and may be part of the result.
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

// Run is protocol.Shared.Edit.
func (t *Table) Run(ref cache.Ref, args []byte, d protocol.Draft) (protocol.Draft, protocol.Status) {
	if len(args) == 0 || args[0] >= count {
		return d, protocol.Declined
	}
	edit := t.byNumber[args[0]].Load()
	// A caller with a permit reads the key and then writes it. It would lose to each edit, so edits get in line with it.
	if edit == nil || t.cfg.Caches.Numbered(ref.Cache).Permits.IsHeld(ref.Hash) {
		return d, protocol.Declined
	}
	var ok bool
	err := t.cfg.Callbacks.CallHere("an editor", func() error {
		d, ok = (*edit)(args[1:], d)
		return nil
	})
	switch {
	case err != nil: // declined, it would panic at its caller too
		return d, protocol.Panicked
	case !ok || len(d.Value) > t.cfg.Gate.MaxValue():
		return d, protocol.Declined
	}
	return d, 0
}
