package journal

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/tasks"
)

// edit changes the entry, or a new one if there is none, and returns the result. f gets the room in words, and reports
// whether it has changed anything.
func (j *Journal) edit(ctx context.Context, f func(e *entry, room int) bool) (e entry, err error) {
	err = j.cfg.Entry.Edit(ctx, func(old []byte) (_ []byte, err error) {
		e = newEntry()
		if old != nil {
			if e, err = decode(old); err != nil {
				return nil, err
			}
		}
		if !f(&e, min(maxWords, j.cfg.Entry.MaxBytes()/wordBytes)) {
			return nil, nil
		}
		e.head = rand.Uint64()
		e.counter++
		return e.encode(), nil
	})
	return e, err
}

// Change is the part of one call that concerns local caches. One goroutine at a time may use it.
type Change struct {
	journal *Journal
	caches  []registry.Counts
	names   change
	ids     []uint64 // under which it may be running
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

// Remove ends the values that the removals name, on all replicas and with one write. After an error, the node goes on trying.
func Remove(ctx context.Context, removals ...Removal) error {
	if len(removals) == 0 {
		return nil
	}
	if slices.ContainsFunc(removals, func(r Removal) bool { return r.journal != removals[0].journal }) {
		return errors.New("cluster: the local caches of one removal belong to different nodes")
	}
	return NewChange(removals).End(ctx, false)
}

// Begin adds the change to the running ones, for at least a lifetime from the start of the call. Another call renews it.
// That needs a new ID, because a replica may be about to end the old one.
func (c *Change) Begin(ctx context.Context, lifetime time.Duration) error {
	if len(c.names.names) == 0 {
		return nil
	}
	running, earlier := c.names, c.ids
	running.id, running.lifetime = rand.Uint64(), lifetime
	c.ids = append(c.ids, running.id)
	_, err := c.journal.edit(ctx, func(e *entry, room int) bool {
		e.remove(earlier)
		e.begin(running, room)
		return true
	})
	tasks.Signal(c.journal.wanted) // so that this node can write it back after a loss
	return err
}

// Withdraw counts a change whose commit has not run, and removes it from the entry in the background.
func (c *Change) Withdraw(cause error) {
	c.countFailure(cause)
	c.journal.owe(debt{ids: c.ids})
}

// End adds the change to the ended ones. If its commit may still take effect, it also stays running until its lifetime is
// over. After an error, the node goes on trying.
func (c *Change) End(ctx context.Context, mayStillCommit bool) error {
	d := debt{names: c.names, ids: c.ids, caches: c.caches}
	if mayStillCommit {
		d.ids = nil
	}
	err := c.journal.pay(ctx, d)
	if err != nil {
		c.countFailure(err)
	}
	if err != nil && !errors.Is(err, failure.ErrClosed) {
		c.journal.owe(d)
	}
	return err
}

func (c *Change) countFailure(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	for _, counts := range c.caches {
		counts.FailedWrites.Add(1)
	}
}

// debt is what a node has to write to end some changes.
type debt struct {
	names  change
	ids    []uint64          // of running changes to remove
	caches []registry.Counts // whose RemovalsPending counts the debt
	serial uint64            // rises with each addition
}

// maxOwedIDs bounds a debt. Other running changes end with their lifetime.
const maxOwedIDs = 1024

func (j *Journal) pay(ctx context.Context, d debt) error {
	if len(d.names.names) == 0 && len(d.ids) == 0 {
		return nil
	}
	_, err := j.edit(failure.WithRetries(ctx), func(e *entry, room int) bool {
		e.remove(d.ids)
		e.end(d.names, room)
		return true
	})
	return err
}

// owe leaves a debt to tidy.
func (j *Journal) owe(d debt) {
	j.owing.Lock()
	defer j.owing.Unlock()
	j.owed.serial++
	j.owed.names = j.owed.names.joinedWith(d.names).within(maxWords / 4)
	if len(j.owed.ids) < maxOwedIDs {
		j.owed.ids = slices.Concat(j.owed.ids, d.ids)
	}
	for _, counts := range d.caches {
		if !slices.Contains(j.owed.caches, counts) {
			j.owed.caches = append(j.owed.caches, counts)
			counts.RemovalsPending.Add(1)
		}
	}
	tasks.Signal(j.untidy)
}

// tidy pays the node's debt, and ends the changes whose lifetime is over. What fails is tried again at the next signal.
// It is apart from follow, because a write waits for a replica that hangs, and reads must not.
func (j *Journal) tidy(ctx context.Context) {
	for {
		select {
		case <-j.untidy:
			j.payOwed(ctx)
			j.endOverdue(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (j *Journal) payOwed(ctx context.Context) {
	j.owing.Lock()
	d := j.owed
	j.owing.Unlock()
	if j.pay(ctx, d) != nil {
		return
	}
	j.owing.Lock()
	defer j.owing.Unlock()
	if j.owed.serial != d.serial { // paying a part twice does no harm
		return
	}
	for _, counts := range d.caches {
		counts.RemovalsPending.Add(-1)
	}
	j.owed = debt{serial: d.serial}
}

func (j *Journal) endOverdue(ctx context.Context) {
	j.mu.RLock()
	ids := j.history.overdue(j.cfg.Clock.Uptime())
	j.mu.RUnlock()
	if len(ids) == 0 {
		return
	}
	_, _ = j.edit(failure.WithRetries(ctx), func(e *entry, room int) bool {
		removed := e.remove(ids)
		e.end(removed, room)
		return len(removed.names) > 0 // or another replica was faster
	})
}

// Unfinished returns an error if the node still owes the end of a change. A nil journal owes nothing.
func (j *Journal) Unfinished() error {
	if j == nil {
		return nil
	}
	j.owing.Lock()
	defer j.owing.Unlock()
	if len(j.owed.caches) == 0 {
		return nil
	}
	return errors.New("cluster: a failed removal from local caches was not finished, so old values may stay")
}

// AwaitFinished returns when the node owes nothing, or ctx has ended.
func (j *Journal) AwaitFinished(ctx context.Context) {
	for j.Unfinished() != nil && ctx.Err() == nil {
		tasks.Sleep(ctx, followEvery)
	}
}
