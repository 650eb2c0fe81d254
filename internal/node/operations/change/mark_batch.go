package change

import (
	"context"
	"sync"

	"github.com/peercache/peercache/internal/protocol"
)

// Calling Edit for each entry of soft locks would take a goroutine and a read per key. So a Change reads the entries of
// its keys with one request to each owner, and writes them in a batch. Its release needs no read, because it is
// conditional on the versions that the Change has written. Locking always reads first: a wrong guess would cost round
// trips while the caller holds a row lock.
//
// Only Edit combines the callers of a hot key, and is fair between nodes. So an entry goes to Edit if another Change on
// this node is editing it, if it needs an update permit, or if its write in the batch is refused.

// Seen is an entry of soft locks as a Change has last read or written it.
type Seen struct {
	Key string
	Entry
	Version protocol.Basis // zero: the entry is not known
}

// editors counts the changes that are editing each entry.
type editors struct {
	mu     sync.Mutex // guards counts
	counts map[string]int
}

// enter counts the caller as editing an entry, and reports whether no other change is. leave must follow.
func (e *editors) enter(entry string) (isAlone bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.counts[entry]++
	return e.counts[entry] == 1
}

func (e *editors) leave(entries []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, entry := range entries {
		e.counts[entry]--
		if e.counts[entry] == 0 {
			delete(e.counts, entry)
		}
	}
}

// editAll sets or releases the soft lock m in the given entries, as x says. It stops at the first error.
func (m *mark) editAll(ctx context.Context, entries []string, x markEdit) error {
	x.id, x.tags, x.lag, x.maxBytes = m.id, m.tags, m.in.lag, m.in.parts.Gate.MaxValue()
	written := m.written
	m.written = make(map[string]*Seen, len(entries))
	var batch []*Seen
	var rest []string
	for _, entry := range entries {
		isAlone := m.in.editors.enter(entry)
		if !isAlone || entry == m.in.cacheEntry || m.in.store.NeedsPermit(entry) {
			rest = append(rest, entry)
			continue
		}
		seen := written[entry]
		if seen == nil || x.lifetime > 0 {
			seen = &Seen{Key: entry}
		}
		m.written[entry] = seen
		batch = append(batch, seen)
	}
	defer m.in.editors.leave(entries)

	var ways []func(context.Context) error
	if len(batch) > 0 {
		ways = append(ways, func(ctx context.Context) error { return m.in.editBatch(ctx, batch, x) })
	}
	if len(rest) > 0 {
		ways = append(ways, func(ctx context.Context) error { return m.in.editEach(ctx, rest, x) })
	}
	return together(ctx, ways, func(ctx context.Context, edit func(context.Context) error) error { return edit(ctx) })
}

// editBatch edits the soft-lock entries of several keys in one batch. It then edits those that the batch
// could not write one by one.
func (ms *Marks) editBatch(ctx context.Context, batch []*Seen, x markEdit) error {
	limited, cancel := ms.withEditTimeout(ctx)
	defer cancel()
	x.markBytes = keyMarkBytes
	left, err := ms.store.EditTogether(limited, batch, x.edit)
	if err != nil || len(left) == 0 {
		return err
	}
	return ms.editEach(ctx, left, x)
}

func (ms *Marks) editEach(ctx context.Context, entries []string, x markEdit) error {
	return together(ctx, entries, func(ctx context.Context, entry string) error {
		if ctx.Err() != nil {
			return ms.parts.Gate.Ended(ctx)
		}
		ctx, cancel := ms.withEditTimeout(ctx)
		defer cancel()
		x := x
		x.markBytes = ms.markBytes(entry)
		return ms.store.Edit(ctx, entry, x.edit)
	})
}

// withEditTimeout returns a context for one edit, with time for a failover during its read and another during its write.
func (ms *Marks) withEditTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 2*ms.store.WriteWait())
}
