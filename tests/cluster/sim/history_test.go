package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A loggedCall is one or more calls on a cache, whose results go into the history of their keys.
type loggedCall struct {
	*story
	p      *process
	cache  string
	ctx    context.Context
	cancel context.CancelFunc
	limit  time.Duration
}

// logged prepares calls that end by themselves within the limit. Some get a shorter deadline.
func (s *story) logged(p *process, cache string, limit time.Duration) *loggedCall {
	c := &loggedCall{story: s, p: p, cache: cache, ctx: context.Background(), cancel: func() {}, limit: limit}
	if s.oneIn(6) {
		c.hurry(harness.Between(s.r, 5*time.Millisecond, 500*time.Millisecond))
	}
	return c
}

func (c *loggedCall) hurry(limit time.Duration) {
	c.cancel()
	c.ctx, c.cancel = within(limit)
	c.limit = limit
}

// record returns the record of a call that begins now. That of a Set has a new value.
func (c *loggedCall) record(k harness.CallKind) harness.CallRecord {
	d := harness.CallRecord{Client: c.id, Node: c.p.Name(), Kind: k, Call: c.now()}
	if k == harness.CallSet {
		d.Value = c.log.Next()
	}
	return d
}

// end adds a call to the history, and claims that it has succeeded in time.
func (c *loggedCall) end(key string, d harness.CallRecord, err error) {
	name := fmt.Sprint("a ", d.Kind, " in the cache ", c.cache)
	_, hurried := c.ctx.Deadline()
	limit := c.limit
	invalidates := d.Kind == harness.CallDelete || d.Kind == harness.CallClear || d.Kind == harness.CallInvalidate
	if invalidates && !hurried { // it waits for a failover in any cache
		limit = max(limit, c.p.parts.Members.View().Times.WriteTimeout())
	}
	c.claimInTime(name, d.Call, limit)
	if !hurried && (err == nil || d.Failed(err) || errors.Is(err, cluster.ErrUnavailable)) && !d.MayFail(err) {
		c.failed(name, err)
	}
	d.Ret = c.now()
	d.Ended(err)
	if c.stateOf(c.p) == killed { // nobody has seen the result
		if d.Kind == harness.CallGet {
			return
		}
		d.Pending = true
	}
	if isHit := d.Kind == harness.CallGet && d.Value != ""; !d.Pending && (isHit || d.After != nil) {
		c.since(d.Call).claim(stale, current, true, "") // only counts the check, which checkHistory makes
	}
	c.log.Add(c.cache+"/"+key, d)
}

func (c *loggedCall) get(in *cluster.Cache[[]byte], key string) {
	d := c.record(harness.CallGet)
	value, err := in.Get(c.ctx, key)
	d.Value = harness.Text(value, err == nil)
	c.end(key, d, err)
}

// glance reads with a short deadline, because a stale answer comes from memory.
func (s *story) glance(p *process, in *cluster.Cache[[]byte], key string) {
	time.Sleep(time.Microsecond) // calls of one instant count as concurrent
	c := s.logged(p, in.Name(), 0)
	c.hurry(50 * time.Millisecond)
	defer c.cancel()
	c.get(in, key)
}

// checkHistory runs after the simulation, because it only takes CPU time.
func (w *world) checkHistory(t *testing.T, periods []harness.Span) {
	for key, in := range w.log.Stale(t, periods) {
		w.fail(stale, "%s has a stale read %v:\n%s", key, in, w.log.Tail(key, w.firstStale(t, key, in), 25))
	}
	for key, d := range w.log.Invented() {
		w.fail(stale, "%s returned %s for %s, which nobody had set:\n%s", d.Node, d.Value, key, w.log.Tail(key, d.Ret, 25))
	}
	for _, r := range w.log.Revivals(periods) {
		wrong := fmt.Sprintf("a deleted value of %s came back:\n%s", r.Key, w.log.Tail(r.Key, r.In.To, 25))
		w.addClaim(claim{Span: r.In, what: stale, needs: intact | unevicted, wrong: wrong})
	}
}

// firstStale returns about when the history of a key stops being linearizable.
func (w *world) firstStale(t *testing.T, key string, in harness.Span) time.Duration {
	alone := harness.NewCallLog()
	right, wrong := in.From, in.From
	for _, d := range w.log.On(key) {
		alone.Add(key, d)
		wrong = min(max(wrong, d.Ret+1), in.To)
	}
	for wrong-right > time.Millisecond {
		middle := (right + wrong) / 2
		if len(alone.Stale(t, []harness.Span{{From: in.From, To: middle}})) > 0 {
			wrong = middle
		} else {
			right = middle
		}
	}
	return wrong
}

// keysOf lists the keys of a cache that have a history.
func (w *world) keysOf(cache string) (keys []string) {
	for _, key := range w.log.Keys() {
		if harness.CacheOf(key) == cache {
			keys = append(keys, key[len(cache)+1:])
		}
	}
	return keys
}
