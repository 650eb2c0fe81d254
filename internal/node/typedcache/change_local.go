package typedcache

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/requestctx"
)

// Local caches keep their values to themselves, and share only a journal of changes. This file gives package journal its
// entry, and gives Change its part for local caches.

const (
	// journalKey is the key of that entry in the cache of marks. With this prefix it always has room.
	journalKey = registry.CacheMarksPrefix + "journal"
	// minJournalBytes is the least Config.MaxValue with which the entry holds enough changes.
	minJournalBytes = 1024
)

// localValues stands in Caches.types for the values of a local cache.
type localValues struct{}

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
func (all *Caches) OpenLocal(name string) (*Local, error) {
	p := &all.cfg
	if err := gate.CheckName(len(name)); err != nil {
		return nil, err
	}
	if err := p.Gate.Check(context.Background()); err != nil {
		return nil, err
	}
	if limit := p.Gate.MaxValue(); limit < minJournalBytes {
		return nil, fmt.Errorf("cluster: MaxValue is %d, and the journal of local caches needs at least %d", limit, minJournalBytes)
	}
	j, err := all.openJournal()
	if err != nil {
		return nil, err
	}
	ns := p.Caches.GetOrUnlisted(name)
	own := reflect.TypeFor[localValues]()
	if opened := ns.Opened.Load(); opened != nil && !opened.Local {
		return nil, errNameOfBothKinds(name)
	}
	if other, open := all.types.LoadOrStore(name, own); open && other != own {
		return nil, errNameOfBothKinds(name)
	}
	if ns.Number != registry.Unlisted {
		p.Log.Warn("cluster: a local cache has the name of a shared cache of other replicas, whose changes do not reach it: rename it", "cache", name)
	}
	ns.Opened.Store(&registry.Opened{Codec: "local", Local: true})
	ns.Counts.HasLoader.Store(true)
	return &Local{Journal: j, Namespace: ns, Callbacks: p.Callbacks, Clock: p.Clock, Errors: p.Errors, Gate: p.Gate, Log: p.Log}, nil
}

// checkNotLocal refuses the name of a local cache for a shared one.
func (all *Caches) checkNotLocal(name string) error {
	if other, _ := all.types.Load(name); other == reflect.TypeFor[localValues]() {
		return errNameOfBothKinds(name)
	}
	return nil
}

func errNameOfBothKinds(name string) error {
	return fmt.Errorf("cluster: a local and a shared cache cannot both have the name %q", name)
}

// Journal returns the node's journal, or nil if it has no local cache.
func (all *Caches) Journal() *journal.Journal { return all.journal.Load() }

func (all *Caches) openJournal() (*journal.Journal, error) {
	all.openingJournal.Lock()
	defer all.openingJournal.Unlock()
	if j := all.Journal(); j != nil {
		return j, nil
	}
	c, err := NewCache(all, registry.MarksCache, Options[[]byte]{NeverEvict: true, WaitForFailover: true})
	if err != nil {
		return nil, fmt.Errorf("cluster: local caches need the cache %q: %w", registry.MarksCache, err)
	}
	ns, err := c.register()
	if err != nil {
		return nil, err
	}
	p := &all.cfg
	entry := &journalEntry{parts: p, in: c, namespace: ns, hash: ns.Hasher.Hash(journalKey)}
	p.Store.KeepNearCopy(entry.hash)
	all.journal.Store(journal.Open(journal.Config{Entry: entry, Clock: p.Clock, Log: p.Log, Tasks: p.Tasks}))
	return all.Journal(), nil
}

// journalEntry implements journal.Entry.
type journalEntry struct {
	parts     *Config
	in        *Cache[[]byte]
	namespace *registry.Namespace
	hash      uint64
}

func (e *journalEntry) Peek() ([]byte, time.Duration) {
	var hit cache.Hit
	if e.parts.Memory.Find(e.namespace, e.hash, journalKey, &hit) == 0 || e.parts.Gate.IsShut() {
		return nil, 0
	}
	return hit.Value, hit.At
}

func (e *journalEntry) Get(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, e.parts.RequestTimeout)
	defer cancel()
	return e.in.Get(ctx, journalKey)
}

func (e *journalEntry) Edit(ctx context.Context, f func(old []byte) ([]byte, error)) error {
	ctx, cancel := requestctx.WithTimeout(ctx, 2*e.in.WriteWait()) // the read and the write may each meet a failover
	defer cancel()
	return e.in.Edit(ctx, journalKey, journalEdit(f))
}

func (e *journalEntry) MaxBytes() int  { return e.parts.Gate.MaxValue() }
func (e *journalEntry) Merges() uint64 { return e.parts.Members.Merges() }
func (e *journalEntry) Splits() uint64 { return e.parts.Members.Splits() }

type journalEdit func(old []byte) ([]byte, error)

func (f journalEdit) Edit(e *Entry[[]byte]) (write bool, err error) {
	e.Value, err = f(e.Value)
	e.Found = true
	return e.Value != nil, err
}

// LocalTarget returns a target of a local cache that has this ChangeTimeout. With an error, Change refuses it.
func LocalTarget(removal journal.Removal, timeout time.Duration, err error) Target {
	return Target{local: &localTarget{removal, timeout}, err: err}
}

type localTarget struct {
	removal journal.Removal
	timeout time.Duration
}

// joinLocal makes one change of the targets in local caches, if there are any.
func (x *change) joinLocal(ctx context.Context, j *journal.Journal, targets []Target) (err error) {
	var removals []journal.Removal
	for _, t := range targets {
		if t.local == nil {
			continue
		}
		if t.err != nil {
			return t.err
		}
		removals = append(removals, t.local.removal)
		x.timeout = min(x.timeout, t.local.timeout)
		x.name = t.local.removal.Cache()
	}
	if len(removals) == 0 {
		return nil
	}
	if x.local, err = j.NewChange(removals); err != nil {
		return err
	}
	return x.parts.Gate.Check(ctx)
}

// markAll prepares the local and the shared caches at the same time.
func (x *change) markAll(ctx context.Context) error {
	var steps []func(context.Context) error
	if x.local != nil {
		steps = append(steps, func(ctx context.Context) error { return x.local.Begin(ctx, 2*x.timeout) })
	}
	for _, of := range x.caches {
		steps = append(steps, func(ctx context.Context) error { return x.markAndRemove(ctx, of) })
	}
	return together(ctx, steps, func(ctx context.Context, step func(context.Context) error) error { return step(ctx) })
}

// endLocal must follow the last removal from shared caches, because a local cache's loader may read those.
func (x *change) endLocal(ctx context.Context, mayStillCommit bool) {
	if x.local != nil {
		_ = x.local.End(context.WithoutCancel(ctx), mayStillCommit) // a failure is counted, and retried in the background
	}
}
