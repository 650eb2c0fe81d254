package node

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/typedcache"
	"github.com/peercache/peercache/internal/requestctx"
)

// Local caches keep their values to themselves, and share only a journal of changes. This file connects them with the node.

const (
	// journalKey is the key of the journal's entry in the cache of marks. With this prefix it always has room.
	journalKey = registry.CacheMarksPrefix + "journal"
	// minJournalBytes is the least Config.MaxValue with which the entry holds enough changes.
	minJournalBytes = 1024
)

// Local is what package local gets of the node for one cache.
type Local struct {
	Journal   *journal.Journal
	Namespace *registry.Namespace
	Callbacks *callback.Runner
	Clock     *hlc.Clock
	Errors    failure.ErrorTypes
	Gate      *gate.Gate
	Log       *slog.Logger
}

// OpenLocal reserves a name for a local cache.
func (n *Node) OpenLocal(name string) (*Local, error) {
	if err := n.Gate.Check(context.Background()); err != nil {
		return nil, err
	}
	if limit := n.Gate.MaxValue(); limit < minJournalBytes {
		return nil, fmt.Errorf("cluster: MaxValue is %d, and the journal of local caches needs at least %d", limit, minJournalBytes)
	}
	ns, err := n.Typed.ReserveLocalName(name)
	if err != nil {
		return nil, err
	}
	j, err := n.openJournal()
	if err != nil {
		return nil, fmt.Errorf("cluster: local caches need the cache %q: %w", registry.MarksCache, err)
	}
	if n.cfg.Client || n.cfg.NearTTL == 0 {
		n.log.Warn("cluster: this node keeps no near copies, so each read of a local cache asks a member for the changes", "cache", name)
	}
	return &Local{Journal: j, Namespace: ns, Callbacks: n.callbacks, Clock: n.clock, Errors: n.cfg.Errors, Gate: n.Gate, Log: n.log}, nil
}

// openJournal returns the node's journal. The first local cache starts it.
func (n *Node) openJournal() (*journal.Journal, error) {
	n.openingJournal.Lock()
	defer n.openingJournal.Unlock()
	if j := n.journal.Load(); j != nil {
		return j, nil
	}
	marks, err := typedcache.NewCache(n.Typed, registry.MarksCache, typedcache.Options[[]byte]{NeverEvict: true, WaitForFailover: true})
	if err != nil {
		return nil, err
	}
	ns, err := n.caches.Add([]byte(registry.MarksCache))
	if err != nil {
		return nil, err
	}
	entry := &journalEntry{n: n, in: marks, namespace: ns, hash: ns.Hasher.Hash(journalKey)}
	n.store.KeepNearCopy(entry.hash)
	n.journal.Store(journal.Open(journal.Config{Entry: entry, Clock: n.clock, Log: n.log, Tasks: n.tasks}))
	return n.journal.Load(), nil
}

// journalEntry implements journal.Entry.
type journalEntry struct {
	n         *Node
	in        *typedcache.Cache[[]byte]
	namespace *registry.Namespace
	hash      uint64
}

func (e *journalEntry) Peek() ([]byte, time.Duration) {
	var hit cache.Hit
	if e.n.memory.Find(e.namespace, e.hash, journalKey, &hit) == 0 || e.n.Gate.IsShut() {
		return nil, 0
	}
	return hit.Value, hit.At
}

func (e *journalEntry) Get(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, e.n.cfg.RequestTimeout)
	defer cancel()
	return e.in.Get(ctx, journalKey)
}

func (e *journalEntry) Edit(ctx context.Context, f func(old []byte) ([]byte, error)) error {
	ctx, cancel := requestctx.WithTimeout(ctx, 2*e.in.WriteWait()) // the read and the write may each meet a failover
	defer cancel()
	return e.in.Edit(ctx, journalKey, journalEdit(f))
}

func (e *journalEntry) MaxBytes() int  { return e.n.Gate.MaxValue() }
func (e *journalEntry) Merges() uint64 { return e.n.merges.Steps() }
func (e *journalEntry) Splits() uint64 { return e.n.merges.Splits() }

type journalEdit func(old []byte) ([]byte, error)

func (f journalEdit) Edit(e *typedcache.Entry[[]byte]) (write bool, err error) {
	e.Value, err = f(e.Value)
	e.Found = true
	return e.Value != nil, err
}
