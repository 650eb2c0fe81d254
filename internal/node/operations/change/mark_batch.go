package change

import (
	"context"
	"sync"

	"github.com/peercache/peercache/internal/protocol"
)

// An Edit of each entry would take a goroutine and a read for each key. So a Change reads the entries of its keys with one
// request to each owner, and writes them in a batch. Its release needs no read, because it depends on the versions that
// it has written. A marking always reads: a wrong guess would cost round trips while the caller holds a row's lock.
//
// Only Edit combines the callers of a hot key, and lets nodes take turns. So an entry goes to Edit if another Change is
// editing it here, if it needs a permit, or if its write in the batch is refused.

// Seen is an entry as a Change has last read or written it.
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

// enter reports whether the caller is the entry's only editor.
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

// editAll edits the mark in some entries. It stops at the first error.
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

// editBatch edits entries of keys together, and then each one that the batch has left.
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

// withEditTimeout allows for a failover during the read, and for one during the write.
func (ms *Marks) withEditTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 2*ms.store.WriteWait())
}
