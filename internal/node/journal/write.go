package journal

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/timing"
)

// Change is the part of one call that concerns local caches. One goroutine at a time may use it.
type Change struct {
	journal *Journal
	caches  []registry.Counts
	names   change
	ids     []uint64 // under which it may be running
	promise promise  // of the last Begin
	inEntry bool     // a Begin may have written it into the entry
}

// NewChange returns the change of some removals, at least one, which must all belong to one node.
func NewChange(removals []Removal) *Change {
	c := &Change{journal: removals[0].journal, names: changeOf(removals)}
	for _, r := range removals {
		if !slices.Contains(c.caches, r.counts) {
			c.caches = append(c.caches, r.counts)
		}
	}
	for _, counts := range c.caches {
		counts.Writes.Add(1)
	}
	return c
}

// Remove ends the values that the removals name, on all replicas and with one announcement. After an error, the node goes on trying.
func Remove(ctx context.Context, removals ...Removal) error {
	if len(removals) == 0 {
		return nil
	}
	if slices.ContainsFunc(removals, func(r Removal) bool { return r.journal != removals[0].journal }) {
		return errors.New("cluster: the local caches of one removal belong to different nodes")
	}
	return NewChange(removals).End(ctx, false)
}

// Delete is Remove for an application that has just committed. From now on, the other members drop the cache if this one dies.
func Delete(ctx context.Context, r Removal) error {
	j := r.journal
	j.update(func(*table, time.Duration) { j.ledger.noteDeletes([]Name{r.cache.All()}) })
	return Remove(ctx, r)
}

// Begin lets the change run on all members, for at least a lifetime from the start of the call. Another call renews it.
// That needs a new ID, because an older node counts from when it first saw an ID.
func (c *Change) Begin(ctx context.Context, lifetime time.Duration) error {
	if len(c.names.names) == 0 {
		return nil
	}
	j, running := c.journal, c.names
	running.id, running.lifetime = rand.Uint64(), lifetime
	changes := append([]change{running}, endsOf(c.ids)...)
	c.ids = append(c.ids, running.id)
	c.promise = promise{until: j.cfg.Clock.Uptime() + timing.Held(lifetime), gaps: j.cfg.Members.View().Gaps.Count}
	inEntry, err := j.announce(ctx, j.newRound(), message{changes: changes})
	c.inEntry = c.inEntry || inEntry
	return err
}

func endsOf(ids []uint64) (ends []change) {
	for _, id := range ids {
		ends = append(ends, change{id: id})
	}
	return ends
}

// Withdraw counts a change whose commit has not run, and ends it without waiting.
func (c *Change) Withdraw(cause error) {
	c.countFailure(cause)
	switch {
	case len(c.ids) == 0:
	case c.inEntry || c.journal.isClient():
		c.journal.owe(debt{ids: c.ids})
	default:
		c.journal.endWithoutWaiting(c.ids)
	}
}

// End ends the change. If its commit may still take effect, it also stays running until its lifetime is over.
// End waits for the members only if one of them may not count the change as running. After an error, the node goes on trying.
func (c *Change) End(ctx context.Context, mayStillCommit bool) error {
	j, d := c.journal, debt{names: c.names, ids: c.ids, caches: c.caches}
	if mayStillCommit {
		d.ids = nil
	}
	if len(c.names.names) == 0 {
		return nil
	}
	if c.stillRuns() {
		j.endWithoutWaiting(d.ids)
		return nil
	}
	r := j.newRound()
	_, err := j.announce(ctx, r, d.message())
	d.told = r.told
	if err != nil {
		c.countFailure(err)
	}
	if err != nil && !errors.Is(err, failure.ErrClosed) {
		j.owe(d)
	}
	return err
}

// stillRuns is false on a client, which cannot tell whether the members have been replaced.
func (c *Change) stillRuns() (runs bool) {
	j := c.journal
	if c.inEntry || j.isClient() {
		return false
	}
	hasAuthority := j.cfg.Authority.MayAnswer()
	j.update(func(t *table, now time.Duration) { runs = j.ledger.stillRuns(c.promise, t, hasAuthority, now) })
	return runs
}

func (j *Journal) endWithoutWaiting(ids []uint64) {
	if len(ids) == 0 {
		return
	}
	m := message{changes: endsOf(ids)}
	j.update(func(_ *table, now time.Duration) { j.ledger.applyAll(m.changes, now) })
	j.sendToAll(m)
}

func (c *Change) countFailure(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	for _, counts := range c.caches {
		counts.FailedWrites.Add(1)
	}
}
