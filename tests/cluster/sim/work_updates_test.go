package sim

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// updates makes the calls that read and write at once. Their history is that of a Read and a SetIf.
type updates struct {
	apps[*cluster.Cache[[]byte]]
	w *world
}

// mostRuns is how often the function of one Update may run. The callers do not write a key that often.
const mostRuns = 50

func newUpdates(w *world) workload { return &updates{w: w} }

func (x *updates) open(p *process) { x.put(p, openBytes(p, "updated", cluster.Options[[]byte]{})) }

func (x *updates) callers() []caller {
	return []caller{{2, 200 * time.Millisecond, x.call}, {1, time.Second, x.race}, {1, time.Second, x.remove}, {1, 2 * time.Second, x.overtake}}
}

func (x *updates) call(s *story) {
	key, what := s.key(), s.r.IntN(10)
	if what < 5 {
		x.rewrite(s, key)
		s.readBack(s.witnesses(), func(s *story, p *process) { s.glance(p, x.on(p), key) })
		return
	}
	p := s.pick()
	c := s.logged(p, "updated", harness.RequestTimeout)
	defer c.cancel()
	switch what {
	case 5:
		d := c.record(harness.CallSet)
		c.end(key, d, x.on(p).Set(c.ctx, key, []byte(d.Value)))
	case 6:
		d := c.record(harness.CallDelete)
		_, err := x.on(p).Remove(c.ctx, key)
		c.end(key, d, err)
	default:
		c.get(x.on(p), key)
	}
}

// race lets three callers rewrite one key at once.
func (x *updates) race(s *story) {
	key := s.key()
	var calls sync.WaitGroup
	for range 3 {
		calls.Go(func() { x.rewrite(s.fork(), key) })
	}
	calls.Wait()
}

// rewrite replaces a key's value with Update or Edit, or removes it with Edit.
func (x *updates) rewrite(s *story, key string) {
	p, deletes := s.pick(), s.oneIn(5)
	c := s.logged(p, "updated", 0)
	c.hurry(3 * time.Second)
	defer c.cancel()
	read, write, runs := c.record(harness.CallGet), c.record(harness.CallDelete), 0
	next := func(old []byte, found bool) ([]byte, error) {
		runs++
		if runs > mostRuns {
			return nil, errors.New("the function has run too often")
		}
		read.Value = harness.Text(old, found)
		if !deletes {
			write.Kind, write.Value = harness.CallSet, s.log.Next() // only that of the last run may ever be read
		}
		return []byte(write.Value), nil
	}
	var err error
	if deletes || s.oneIn(2) {
		err = x.on(p).Edit(c.ctx, key, func(e *cluster.Entry[[]byte]) (_ bool, err error) {
			e.Value, err = next(e.Value, e.Found)
			e.Found = !deletes
			return true, err
		})
	} else {
		_, err = x.on(p).Update(c.ctx, key, next)
	}
	s.claim("Update ends", current, runs <= mostRuns, "the function for %s has run %d times", key, runs)
	// Calls that share a write see each other's values before that write. So the read lasts as long as the call.
	read.Ret = s.now()
	if !s.failed("an Update or an Edit", err) && s.stateOf(p) != killed {
		write.After = &read
	}
	if runs > 0 {
		c.end(key, write, err)
	}
}

// remove lets three callers remove one value at once.
func (x *updates) remove(s *story) {
	ctx, key := context.Background(), "removed"+s.log.Next()
	if s.failed("a Set", x.on(s.pick()).Set(ctx, key, []byte(key))) {
		return
	}
	var found [3]bool
	var errs [3]error
	var calls sync.WaitGroup
	for i := range found {
		c := x.on(s.pick())
		calls.Go(func() { found[i], errs[i] = c.Remove(ctx, key) })
	}
	calls.Wait()
	count := 0
	for _, won := range found {
		if won {
			count++
		}
	}
	s.claim("no two Removes find a value", current, count <= 1, "they return %v for %s", found, key)
	if !s.failed("a Remove", errors.Join(errs[:]...)) {
		s.claim("one Remove finds a value", intact|unevicted, count > 0, "none finds %s", key)
	}
}

// overtake lets a value come and expire between a miss and the SetIf that depends on it.
func (x *updates) overtake(s *story) {
	ctx, c, key := context.Background(), x.on(s.pick()), "overtaken"+s.log.Next()
	miss, err := c.Read(ctx, key)
	if !cluster.IsMiss(err) || s.failed("a Set", x.on(s.pick()).Set(ctx, key, nil, cluster.TTL(oneOf(s.r, time.Microsecond, time.Millisecond)))) {
		return
	}
	s.sleep(2*time.Millisecond, 2*time.Second)
	err = c.SetIf(ctx, key, nil, miss.Version)
	s.claim("a SetIf fails after another write", intact, err != nil, "that of %s succeeds", key)
}

func (x *updates) probe(p *process) error { return x.w.probeOwners(p, x.on(p)) }

// check rewrites keys in whatever state faults and evictions have left them.
func (x *updates) check(s *story) {
	keys := s.keysOf("updated")
	for range min(len(keys), 20) {
		s, key := s.since(s.now()), oneOf(s.r, keys...)
		x.rewrite(s, key)
		c := s.logged(s.pick(), "updated", harness.RequestTimeout)
		c.get(x.on(c.p), key)
		c.cancel()
	}
}
