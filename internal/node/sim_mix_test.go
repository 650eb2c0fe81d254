package node_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/tests/tools/harness"
)

// mixers is how many clients make calls that depend on others.
const mixers = 2

// patients is how many clients call the cache that has a WriteTimeout.
const patients = 4

const (
	// keepsFor is Options.KeepDeleted of the cache "deleting".
	keepsFor = 20 * time.Second
	// freshFor is Options.Fresh of the cache "fresh".
	freshFor = 300 * time.Millisecond
)

// openMixed opens the caches that have options.
func (s *faultSim) openMixed(a *nodeRun) {
	a.loading = openWith(s, a, "fill", s.loads.options(s, a, "fill/"))
	fresh := s.loads.options(s, a, "fresh/")
	fresh.Fresh = freshFor
	a.fresh = openWith(s, a, "fresh", fresh)
	a.deleting = openWith(s, a, "deleting", cluster.Options[[]byte]{KeepDeleted: keepsFor})
	a.patient = openWith(s, a, "patient", cluster.Options[[]byte]{WriteTimeout: writesWithin})
	a.counts = openWith(s, a, "counts", cluster.Options[int64]{})
}

func openWith[V any](s *faultSim, a *nodeRun, name string, o cluster.Options[V]) *cluster.Cache[V] {
	c, err := cluster.NewCache(a.Node, name, o)
	if err != nil {
		s.T.Error(err)
	}
	return c
}

// mix makes random calls that depend on others, in a random cache.
func (s *faultSim) mix(id int, b burst, num int, r *rand.Rand) {
	a, key := s.pick(r), s.randomKey(b, num, r)
	if a == nil {
		return
	}
	ctx, limit := context.Background(), cluster.DefaultRequestTimeout
	if harness.OneIn(r, 6) {
		limit = harness.Between(r, 5*time.Millisecond, 500*time.Millisecond)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	in, name, off := a.C, "c/", node.Of(a).Inside().Authority.FencedOff()
	switch r.IntN(8) {
	case 0, 1, 2:
	case 3, 4:
		in, name = a.deleting, "deleting/"
	case 5, 6:
		in, name, off, limit = a.fresh, "fresh/", false, max(limit, loadsWithin)
	default:
		s.count(ctx, a, key, id, limit, r)
		return
	}
	s.log.RandomCall(ctx, a.Name(), in, key, id, r, func(key string, d harness.CallRecord, err error) {
		s.checkFenced(a, off, d, err)
		s.record(a, name+key, d, limit, err)
	})
	if in == a.fresh && num%2 == 0 {
		_ = in.Touch(ctx, key, time.Hour) // it changes no value, but its version must not bring an old one back
	}
}

// insist makes a random call in the cache whose writes are sent again. Half of them are Sets.
func (s *faultSim) insist(id int, b burst, num int, r *rand.Rand) {
	a, key := s.pick(r), s.randomKey(b, num, r)
	if a == nil {
		return
	}
	end := func(key string, d harness.CallRecord, err error) {
		limit := writesWithin
		if d.Kind == harness.CallGet {
			limit = cluster.DefaultRequestTimeout
		} else if errors.Is(err, calls.ErrUnproved) {
			harness.FaultTotals.Add("writes that were sent again and refused", 1)
		} else if err == nil && s.log.Now()-d.Call > cluster.DefaultRequestTimeout {
			harness.FaultTotals.Add("writes that outlasted RequestTimeout", 1)
		}
		s.record(a, "patient/"+key, d, limit, err)
	}
	ctx, d := context.Background(), harness.CallRecord{Client: id, Node: a.Name(), Call: s.log.Now()}
	switch {
	case harness.OneIn(r, 2):
		d.Kind, d.Value = harness.CallSet, s.log.Next()
		end(key, d, harness.SetEitherWay(ctx, a.patient, key, d.Value))
	case s.plan.memory == smallMemory: // it has no room for the tombstones of a further cache
		v, err := a.patient.Get(ctx, key)
		d.Value = harness.Text(v, err == nil)
		end(key, d, err)
	default:
		s.log.RandomCall(ctx, a.Name(), a.patient, key, id, r, end)
	}
}

// count adds to a counter, or reads it.
func (s *faultSim) count(ctx context.Context, a *nodeRun, key string, id int, limit time.Duration, r *rand.Rand) {
	d := harness.CallRecord{Client: id, Node: a.Name(), Kind: harness.CallAdd, Delta: s.log.NextAdd(key), Call: s.log.Now()}
	off := node.Of(a).Inside().Authority.FencedOff()
	var n int64
	var err error
	if d.Delta == 0 || harness.OneIn(r, 3) {
		d.Kind, d.Delta = harness.CallGet, 0
		n, err = a.counts.Get(ctx, key)
	} else {
		n, err = cluster.Add(ctx, a.counts, key, d.Delta)
	}
	if err == nil {
		d.Value = strconv.FormatInt(n, 10)
	}
	s.checkFenced(a, off, d, err)
	s.record(a, "counts/"+key, d, limit, err)
}

// checkCounters checks that counters have all Adds that began after a moment: P2. While the cluster
// is split, each side has its own sum, and only one stays.
func (s *faultSim) checkCounters(a *nodeRun, since time.Duration) {
	for _, key := range s.log.Keys() {
		if harness.CacheOf(key) != "counts" {
			continue
		}
		want := int64(0)
		for _, d := range s.log.On(key) {
			if d.Kind == harness.CallAdd && !d.Pending && d.Call > since && !s.splits.overlap(harness.Span{From: d.Call, To: d.Ret + 1}) {
				want |= d.Delta
			}
		}
		if want == 0 {
			continue
		}
		got, err := a.counts.Get(context.Background(), key[len("counts/"):])
		if got&want != want {
			s.broken("P2", "%s is %b, %v at %s, and has not all of %b, which were added after %v:\n%s", key, got, err, a.Name(), want, since, s.log.Tail(key, harness.ForEver, 20))
		}
	}
}

// loaders are the loaders of all nodes. Each load returns a new value.
//
// A loaded value is stored only if nothing was written since its load began. So the log has it as
// a Set of unknown outcome that depends on that moment. A caller that asked before may get a value
// that is not stored. Its read says nothing about the cache, and is left out.
type loaders struct {
	mu    sync.Mutex // guards begun
	begun map[string]time.Duration
}

// options returns those of a cache with a loader. Prefix is that of its keys in the log.
func (l *loaders) options(s *faultSim, a *nodeRun, prefix string) cluster.Options[[]byte] {
	load := func(ctx context.Context, key string) ([]byte, error) {
		v := s.log.Next()
		start := harness.CallRecord{Client: -1, Node: a.Name(), Call: s.log.Now()}
		start.Ret = start.Call
		set := start
		set.Kind, set.Value, set.Tags, set.After, set.Pending = harness.CallSet, v, tagsOf(v), &start, true
		s.log.Add(prefix+key, set)
		l.mu.Lock()
		if l.begun == nil {
			l.begun = make(map[string]time.Duration)
		}
		l.begun[v] = start.Call
		l.mu.Unlock()
		h := s.log.Values.Load() % 7
		select {
		case <-time.After(time.Duration(1<<h) * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		a.Stall.Wait()
		if h == 3 {
			return nil, cluster.ErrNotFound
		}
		return []byte(v), nil
	}
	return cluster.Options[[]byte]{Load: load, Tags: func(_ string, v []byte) []string { return tagsOf(harness.Text(v, true)).Names() }}
}

// tagsOf returns the tags of a value in a cache with a loader.
func tagsOf(value string) harness.TagSet {
	n, _ := strconv.Atoi(value)
	return harness.TagSet(n % 8)
}

// fresh reports whether a value's load began after a call.
func (l *loaders) fresh(value string, call time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, ok := l.begun[value]
	return ok && at >= call
}
