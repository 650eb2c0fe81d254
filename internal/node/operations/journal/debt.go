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
	// maxOwedIDs bounds how many running changes a node remembers to end in the background. Others end when
	// their lifetime is over.
	maxOwedIDs = 1024
	// lastRetry is the longest pause between two attempts in the background.
	lastRetry = 250 * time.Millisecond
)

// debt is an announcement that ends some changes, and that the node retries in the background. An empty debt only tests
// whether announcements can complete.
type debt struct {
	names  change
	ids    []uint64                 // the running changes to end
	caches []registry.Counts        // the caches whose RemovalsPending counts this debt
	told   map[protocol.Member]bool // the nodes that already have the whole announcement; the others may stay unreachable for long
}

func (d debt) isEmpty() bool { return len(d.ids)+len(d.names.names) == 0 }

func (d debt) message() message {
	ends := endsOf(d.ids)
	if len(d.names.names) > 0 {
		ends = append(ends, d.names)
	}
	return message{changes: ends}
}

// joinedWith returns a debt that announces everything in d and in other. d must not be used any more.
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

// debts has the announcement that is being retried, and separately what was queued since. So a successful announcement
// clears exactly what it has sent.
type debts struct {
	paying, next debt
	hasNext      bool // something was queued in next, even if it is empty
	hasPayer     bool // a background goroutine is running pay
}

// pending lists the caches whose RemovalsPending is 1.
func (o *debts) pending() []registry.Counts { return slices.Concat(o.paying.caches, o.next.caches) }

// owe queues an announcement, which the node retries in the background until it succeeds.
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
		j.cfg.Tasks.Go(func(ctx context.Context) { // ends when no announcement is queued
			tasks.Retry(ctx, gate.FirstRetry, lastRetry, func() bool { return j.pay(ctx) })
		})
	}
}

// pay makes the queued announcements until one fails. It reports whether none is left.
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

// beginPayment merges all queued announcements into one message. The round r and the queue then share the set of nodes
// that have got the message, so that a retry does not invalidate their values again.
func (j *Journal) beginPayment(r *round) message {
	j.owing.Lock()
	defer j.owing.Unlock()
	d := j.owed.paying.joinedWith(j.owed.next)
	maps.Copy(r.told, d.told)
	d.told = r.told
	j.owed = debts{paying: d, hasPayer: true}
	return d.message()
}

// finishPayment forgets the announcement that has just succeeded, and reports whether no further one is queued.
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

// Unfinished returns an error if the node is still retrying a failed removal from local caches.
func (j *Journal) Unfinished() error {
	j.owing.Lock()
	defer j.owing.Unlock()
	if len(j.owed.pending()) == 0 {
		return nil
	}
	return errors.New("cluster: a failed removal from local caches was not finished, so old values may stay")
}

// AwaitFinished returns when the node has no failed removal left to retry, or ctx has ended.
func (j *Journal) AwaitFinished(ctx context.Context) {
	tasks.Retry(ctx, gate.FirstRetry, gate.LastRetry, func() bool { return j.Unfinished() == nil })
}
