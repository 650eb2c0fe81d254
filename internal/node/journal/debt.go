package journal

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/tasks"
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
	serial uint64                   // rises with each addition; 0: nothing is owed
}

func (d debt) isEmpty() bool { return len(d.ids)+len(d.names.names) == 0 }

func (d debt) message() message {
	ends := endsOf(d.ids)
	if len(d.names.names) > 0 {
		ends = append(ends, d.names)
	}
	return message{changes: ends}
}

// owe adds to the node's debt, which it pays in the background.
func (j *Journal) owe(d debt) {
	j.owing.Lock()
	defer j.owing.Unlock()
	if j.owed.isEmpty() {
		j.owed.told = d.told
	} else if !d.isEmpty() {
		maps.DeleteFunc(j.owed.told, func(id protocol.Member, _ bool) bool { return !d.told[id] })
	}
	j.owed.serial++
	j.owed.names = j.owed.names.joinedWith(d.names).within(maxChangeWords)
	if len(j.owed.ids) < maxOwedIDs {
		j.owed.ids = slices.Concat(j.owed.ids, d.ids)
	}
	for _, counts := range d.caches {
		if !slices.Contains(j.owed.caches, counts) {
			j.owed.caches = append(j.owed.caches, counts)
			counts.RemovalsPending.Add(1)
		}
	}
	if j.owed.serial == 1 {
		j.cfg.Tasks.Go(func(ctx context.Context) { // ends when nothing is owed
			tasks.Retry(ctx, gate.FirstRetry, lastRetry, func() bool { return j.pay(ctx) })
		})
	}
}

// pay announces the debt, and reports whether nothing is owed after that.
func (j *Journal) pay(ctx context.Context) bool {
	j.owing.Lock()
	d, r := j.owed, j.newRound()
	maps.Copy(r.told, d.told)
	j.owing.Unlock()
	_, err := j.announce(ctx, r, d.message())
	j.owing.Lock()
	defer j.owing.Unlock()
	if j.owed.serial != d.serial {
		return false
	}
	if err != nil {
		j.owed.told = r.told
		return false
	}
	for _, counts := range d.caches {
		counts.RemovalsPending.Add(-1)
	}
	j.owed = debt{}
	return true
}

// Unfinished returns an error if the node still owes the end of a change.
func (j *Journal) Unfinished() error {
	j.owing.Lock()
	defer j.owing.Unlock()
	if len(j.owed.caches) == 0 {
		return nil
	}
	return errors.New("cluster: a failed removal from local caches was not finished, so old values may stay")
}

// AwaitFinished returns when the node owes no end, or ctx has ended.
func (j *Journal) AwaitFinished(ctx context.Context) {
	tasks.Retry(ctx, gate.FirstRetry, gate.LastRetry, func() bool { return j.Unfinished() == nil })
}
