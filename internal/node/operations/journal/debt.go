package journal

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

const (
	// maxOwedIDs bounds a debt. Other running changes end with their lifetime.
	maxOwedIDs = 1024
	// lastRetry is the longest pause between two attempts in the background.
	lastRetry = 250 * time.Millisecond
)

// debt is what a node has to announce to end some changes. An empty one only finds out whether a round can end.
type debt struct {
	names  change
	ids    []uint64                 // of running changes
	caches []registry.Counts        // whose RemovalsPending counts the debt
	told   map[protocol.Member]bool // the nodes that have all of it; the others may be out of reach for long
}

func (d debt) isEmpty() bool { return len(d.ids)+len(d.names.names) == 0 }

func (d debt) message() message {
	ends := endsOf(d.ids)
	if len(d.names.names) > 0 {
		ends = append(ends, d.names)
	}
	return message{changes: ends}
}

// joinedWith returns a debt that has all of both. d must not be used any more.
func (d debt) joinedWith(other debt) debt {
	if d.isEmpty() {
		d.told = other.told
	} else if !other.isEmpty() {
		maps.DeleteFunc(d.told, func(id protocol.Member, _ bool) bool { return !other.told[id] })
	}
	d.names = d.names.joinedWith(other.names).within(maxChangeWords)
	if len(d.ids) < maxOwedIDs {
		d.ids = slices.Concat(d.ids, other.ids)
	}
	for _, counts := range other.caches {
		if !slices.Contains(d.caches, counts) {
			d.caches = append(d.caches, counts)
		}
	}
	return d
}

// debts keeps what is being paid apart from what has arrived since, so that a payment always lessens the debt.
type debts struct {
	paying, next debt
	hasNext      bool // also for an empty debt
	hasPayer     bool // a goroutine calls pay
}

// pending lists the caches whose RemovalsPending is 1.
func (o *debts) pending() []registry.Counts { return slices.Concat(o.paying.caches, o.next.caches) }

// owe adds to the node's debt, which it pays in the background.
func (j *Journal) owe(d debt) {
	j.owing.Lock()
	defer j.owing.Unlock()
	for _, counts := range d.caches {
		if !slices.Contains(j.owed.pending(), counts) {
			counts.RemovalsPending.Add(1)
		}
	}
	j.owed.next, j.owed.hasNext = j.owed.next.joinedWith(d), true
	if !j.owed.hasPayer {
		j.owed.hasPayer = true
		j.cfg.Tasks.Go(func(ctx context.Context) { // ends when nothing is owed
			tasks.Retry(ctx, gate.FirstRetry, lastRetry, func() bool { return j.pay(ctx) })
		})
	}
}

// pay announces debts until an announcement fails. It reports whether nothing is owed.
func (j *Journal) pay(ctx context.Context) bool {
	for {
		r := j.newRound()
		m := j.beginPayment(r)
		if _, err := j.announce(ctx, r, m); err != nil {
			return false
		}
		if j.finishPayment() {
			return true
		}
	}
}

// beginPayment returns the message for all that is owed. The round and the debt then share their record of who has it.
func (j *Journal) beginPayment(r *round) message {
	j.owing.Lock()
	defer j.owing.Unlock()
	d := j.owed.paying.joinedWith(j.owed.next)
	maps.Copy(r.told, d.told)
	d.told = r.told
	j.owed = debts{paying: d, hasPayer: true}
	return d.message()
}

// finishPayment forgets what is paid, and reports whether that was all.
func (j *Journal) finishPayment() bool {
	j.owing.Lock()
	defer j.owing.Unlock()
	for _, counts := range j.owed.paying.caches {
		if !slices.Contains(j.owed.next.caches, counts) {
			counts.RemovalsPending.Add(-1)
		}
	}
	j.owed.paying = debt{}
	j.owed.hasPayer = j.owed.hasNext
	return !j.owed.hasNext
}

// Unfinished returns an error if the node still owes the end of a change.
func (j *Journal) Unfinished() error {
	j.owing.Lock()
	defer j.owing.Unlock()
	if len(j.owed.pending()) == 0 {
		return nil
	}
	return errors.New("cluster: a failed removal from local caches was not finished, so old values may stay")
}

// AwaitFinished returns when the node owes no end, or ctx has ended.
func (j *Journal) AwaitFinished(ctx context.Context) {
	tasks.Retry(ctx, gate.FirstRetry, gate.LastRetry, func() bool { return j.Unfinished() == nil })
}
