package keyspace

import (
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// sets are the steps whose writes go straight into one batch of the node, and so need no worker. They are
// for one cache. Each is the only step of its key, overwrites that, and has a small value. Or it begins an edit.
type sets struct {
	steps []*Step
	batch typedcache.Sets
	now   time.Time // when the first was added
}

// addSet adds a step to the batch's sets if it fits there, and reports whether it did.
func (b *Batch) addSet(s *Step) bool {
	t := &b.sets
	if s.op.Access != keyop.Overwrites || s.next != nil || s.kind != 0 || len(s.key) > cluster.MaxKey || !b.setsTake(s.space) {
		return false
	}
	u, now := unit{b, s, nil}, t.now.UnixMilli()
	r, err := u.apply(keyop.Record{}, now)
	if err != nil || s.Reply.Type == resp.TypeError || len(r.Stored) > smallWrite || !b.Runner.takePlace() {
		u.releaseRoom()
		return false
	}
	t.batch.Add(b.Runner.ctx, s.space.Core(), s.key, r.Stored, timeToLive(r, now), &s.Err)
	t.steps = append(t.steps, s)
	s.record = keyop.Record{}
	return true
}

// addEdit is addSet for the first step of a key, if the key's owner can run all its steps together.
func (b *Batch) addEdit(s *Step) bool {
	if b.endOfUnit(s) != nil {
		return false
	}
	args := unit{b, s, nil}.editArgs()
	if args == nil || !b.setsTake(s.space) || !b.Runner.takePlace() {
		return false
	}
	b.sets.batch.AddEdit(b.Runner.ctx, s.space.Core(), s.key, args, &s.edited, &s.Err)
	b.sets.steps = append(b.sets.steps, s)
	return true
}

// setsTake reports whether the batch's sets take a write of that space.
func (b *Batch) setsTake(space *Space) bool {
	t := &b.sets
	if len(t.steps) == 0 {
		t.now = time.Now()
	} else if space != t.steps[0].space { // the timeouts of two calls would add up
		return false
	}
	return !b.hasGivenUp()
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
		if s.op.Words != nil {
			s.Err = unit{b, s, nil}.takeReplies(s.edited, s.Err, t.now)
		}
		if s.Err != nil {
			failed = append(failed, s)
		}
	}
	b.Runner.givePlaces(len(t.steps))
	clear(t.steps)
	t.steps = t.steps[:0]
	return failed
}
