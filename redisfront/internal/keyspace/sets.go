package keyspace

import (
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// sets are writes to one cache that share a SetMany, and so need no worker. Each is the only step of its
// key, overwrites that, and has a small value.
type sets struct {
	steps   []*Step
	writes  []cluster.Write[[]byte] // beside steps
	options [][1]cluster.SetOption  // the same
	now     int64                   // when the first was added, in milliseconds since 1970
}

// addSet adds a step to the batch's sets if it fits there, and reports whether it did.
func (b *Batch) addSet(s *Step) bool {
	t := &b.sets
	switch {
	case s.op.Access != keyop.Overwrites || s.next != nil || s.kind != 0 || len(s.key) > cluster.MaxKey:
		return false
	case len(t.steps) == 0:
		t.now = time.Now().UnixMilli()
	case s.space != t.steps[0].space: // the timeouts of two calls would add up
		return false
	}
	if b.hasGivenUp() {
		return false
	}
	u := unit{b, s, nil}
	r, err := u.apply(keyop.Record{}, t.now)
	if err != nil || s.Reply.Type == resp.TypeError || len(r.Stored) > smallWrite || !b.Runner.takePlace() {
		u.releaseRoom()
		return false
	}
	t.steps, t.options = append(t.steps, s), append(t.options, expiry(r, t.now))
	t.writes = append(t.writes, cluster.Write[[]byte]{Key: s.key, Value: r.Stored, Options: t.options[len(t.options)-1][:]})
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
	if t.steps[0].space.Cache.SetMany(b.Runner.ctx, t.writes) != nil {
		for i, s := range t.steps {
			if s.Err = t.writes[i].Err; s.Err != nil {
				failed = append(failed, s)
			}
		}
	}
	b.Runner.givePlaces(len(t.steps))
	clear(t.steps)
	clear(t.writes)
	t.steps, t.writes, t.options = t.steps[:0], t.writes[:0], t.options[:0]
	return failed
}
