package keyspace

import (
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// sets are the steps whose writes go straight into one batch of the node, and so need no worker. They are
// for one cache. Each is the only step of its key, overwrites that, and has a small value.
type sets struct {
	steps []*Step
	batch typedcache.Sets
	now   int64 // when the first was added, in milliseconds since 1970
}

// addSet adds a step to the batch's sets if it fits there, and reports whether it did.
func (b *Batch) addSet(s *Step) bool {
	t := &b.sets
	switch {
	case s.op.Access != keyop.Overwrites || s.next != nil || s.kind != 0 || len(s.key) > cluster.MaxKey, b.hasGivenUp():
		return false
	case len(t.steps) == 0:
		t.now = time.Now().UnixMilli()
	case s.space != t.steps[0].space: // the timeouts of two calls would add up
		return false
	}
	u := unit{b, s, nil}
	r, err := u.apply(keyop.Record{}, t.now)
	if err != nil || s.Reply.Type == resp.TypeError || len(r.Stored) > smallWrite || !b.Runner.takePlace() {
		u.releaseRoom()
		return false
	}
	t.batch.Add(b.Runner.ctx, s.space.Core(), s.key, r.Stored, timeToLive(r, t.now), &s.Err)
	t.steps = append(t.steps, s)
	s.record = keyop.Record{}
	return true
}

// runSets writes the batch's sets, and empties them. It returns the steps that have failed. These have the
// cache's error in Err, and are not settled yet.
func (b *Batch) runSets() (failed []*Step) {
	t := &b.sets
	if len(t.steps) == 0 {
		return nil
	}
	t.batch.Run(b.Runner.ctx)
	for _, s := range t.steps {
		if s.Err != nil {
			failed = append(failed, s)
		}
	}
	b.Runner.givePlaces(len(t.steps))
	clear(t.steps)
	t.steps = t.steps[:0]
	return failed
}
