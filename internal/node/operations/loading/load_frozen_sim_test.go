//go:build long

package loading_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// loading is a cluster whose cache has a loader that always has a value.
type loadingCluster struct {
	*harness.Simulation
	nodes  []*harness.SimNode
	caches []*cluster.Cache[string]
	takes  time.Duration
	runs   atomic.Int64
}

func newLoading(s *harness.Simulation, count int, takes time.Duration, o cluster.Options[string]) *loadingCluster {
	l := &loadingCluster{Simulation: s, nodes: s.Cluster(count), takes: takes}
	for _, n := range l.nodes {
		o.Load = func(_ context.Context, key string) (string, error) {
			l.runs.Add(1)
			time.Sleep(l.takes)
			n.Stall.Wait()
			return "value of " + key, nil
		}
		c := harness.Open(s.T, n.Node, "loaded", o)
		l.caches = append(l.caches, c)
	}
	return l
}

// keys returns keys for which the first node has a part.
func (l *loadingCluster) keys(count int, is func(w cluster.Where) bool) (list []string) {
	for i := 0; len(list) < count; i++ {
		if key := fmt.Sprint("k", i); is(l.nodes[0].Where("loaded", key)) {
			list = append(list, key)
		}
	}
	return list
}

// readElsewhere reads keys at all nodes but the first one, each with some callers, and returns the
// longest time that a call took.
func (l *loadingCluster) readElsewhere(keys []string) (longest time.Duration) {
	var mu sync.Mutex // guards longest
	var calls sync.WaitGroup
	begun := time.Now()
	for i, c := range l.caches[1:] {
		for _, key := range keys {
			for range 3 {
				calls.Go(func() {
					v, err := c.Get(context.Background(), key)
					if v != "value of "+key {
						l.T.Errorf("%s at %s after %v: %q, %v", key, l.nodes[i+1].Name(), time.Since(begun), v, err)
					}
					mu.Lock()
					defer mu.Unlock()
					longest = max(longest, time.Since(begun))
				})
			}
		}
	}
	calls.Wait()
	return longest
}

// Whatever part a frozen member has in a key, the others get the value of a healthy source.
func TestSimFrozenMemberStopsNoLoad(t *testing.T) {
	const ttl, takes = 300 * time.Millisecond, 20 * time.Millisecond
	const untilOverdue = 750 * time.Millisecond
	get := func(l *loadingCluster, at int, key string) {
		if _, err := l.caches[at].Get(context.Background(), key); err != nil {
			l.T.Error(err)
		}
	}
	begin := func(at int) func(*loadingCluster, string) {
		return func(l *loadingCluster, key string) {
			go get(l, at, key) // ends with the load, or when the member goes on
			time.Sleep(takes / 4)
		}
	}
	for _, tt := range []struct {
		name   string
		owner  bool
		backup bool
		before func(l *loadingCluster, key string) // at the member that is frozen then
		within time.Duration                       // takes not counted
	}{
		{"the owner", true, false, nil, untilOverdue},
		{"the owner, after others have begun", true, false, begin(1), untilOverdue},
		// The first result is not stored in time, and the next reader gets the turn.
		{"a backup", false, true, nil, untilOverdue + loading.OwnerTimeout},
		{"a lease holder", false, false, func(l *loadingCluster, key string) {
			get(l, 0, key)
			get(l, 0, key) // and keeps a near copy
		}, untilOverdue + loading.OwnerTimeout},
		{"the reader that has the turn", false, false, begin(0), time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Near = harness.NearTTL
				l := newLoading(s, 5, takes, cluster.Options[string]{TTL: ttl})
				s.Settled()
				first := l.nodes[0]
				keys := l.keys(20, func(w cluster.Where) bool {
					return (w.Owner == first.Name()) == tt.owner && slices.Contains(w.Backups, first.Name()) == tt.backup
				})
				for _, key := range keys {
					if tt.before != nil {
						tt.before(l, key)
					}
				}
				first.Freeze()
				var longest time.Duration
				var turnsEnd time.Time  // of those that callers have abandoned, see TestSimAbandonedTurnPassesOn
				for round := range 12 { // until it is taken for dead, and longer
					took := l.readElsewhere(keys)
					longest = max(longest, took)
					switch {
					case took > tt.within+takes+harness.Slack && time.Since(turnsEnd) > harness.Slack:
						t.Errorf("in round %d a call took %v", round, took)
					case took >= loading.OwnerTimeout && l.nodes[1].Stats().Members < len(l.nodes): // they gave up at the failover
						turnsEnd = time.Now().Add(time.Second)
					}
					time.Sleep(ttl)
				}
				first.Thaw()
				s.Agreed()
				t.Logf("the longest call took %v", longest)
			})
		})
	}
}

func TestSimShortLoadTimeoutOutlastsAFrozenLoader(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		l := newLoading(s, 3, 20*time.Millisecond, cluster.Options[string]{LoadTimeout: 50 * time.Millisecond})
		s.Settled()
		keys := s.OwnedBy(l.nodes[1], "loaded", 1)
		var first sync.WaitGroup
		first.Go(func() { _, _ = l.caches[0].Get(context.Background(), keys[0]) })
		time.Sleep(l.takes / 2)
		l.nodes[0].Freeze()
		l.readElsewhere(keys)
		l.nodes[0].Thaw()
		first.Wait()
	})
}

// However long a loader takes, it runs once for all readers of a cold key.
func TestSimSlowLoadRunsOnce(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const takes = 3 * time.Second
		l := newLoading(s, 7, takes, cluster.Options[string]{})
		for i, key := range l.keys(3, func(w cluster.Where) bool { return true }) {
			var calls sync.WaitGroup
			begun := time.Now()
			for _, c := range l.caches {
				for range 100 {
					calls.Go(func() {
						if v, err := c.Get(context.Background(), key); v != "value of "+key {
							t.Errorf("%q, %v", v, err)
						}
					})
				}
			}
			calls.Wait()
			if took, runs := time.Since(begun), l.runs.Load(); runs != int64(i+1) || took > takes+50*time.Millisecond {
				t.Errorf("%d keys took %d runs of the loader, and all readers had the last one after %v", i+1, runs, took)
			}
		}
	})
}

// While the owner is silent, the callers on one node share the runs of their loader. No caller gets
// the result of a run that began before its call, and no result is stored.
func TestSimLoadWithoutOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		s.Settled()
		owner, c := nodes[1], nodes[0].C
		key := s.OwnedBy(owner, "c", 1)[0]
		var runs atomic.Int64
		load := func(context.Context) ([]byte, error) {
			run := runs.Add(1)
			time.Sleep(2 * loading.OwnerTimeout)
			return fmt.Append(nil, "run ", run), nil
		}
		var calls sync.WaitGroup
		get := func(want string) {
			calls.Go(func() {
				if v, err := c.GetOrLoad(context.Background(), key, load); string(v) != want {
					t.Errorf("got %q, %v; want %q", v, err, want)
				}
			})
		}
		owner.Freeze()
		get("run 1")
		harness.Eventually(t, "the first run has begun", func() bool { return runs.Load() == 1 })
		for range 10 {
			get("run 2")
		}
		calls.Wait()
		owner.Thaw()
		s.Settled()
		if v, err := c.Get(context.Background(), key); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("got %q, %v; want a miss", v, err)
		}
	})
}

// A caller gives up while the owner's answer with its turn is on the way. The next caller gets the turn at once.
func TestSimAbandonedTurnPassesOn(t *testing.T) {
	const latency, takes = time.Millisecond, 20 * time.Millisecond
	harness.Simulate(t, 1, simnet.Link{Latency: latency}, func(s *harness.Simulation) {
		s.Change = harness.Backups(-1)
		l := newLoading(s, 3, takes, cluster.Options[string]{})
		s.Settled()
		key := l.keys(1, func(w cluster.Where) bool { return w.Owner == l.nodes[0].Name() })[0]
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(latency+latency/2, cancel)
		if _, err := l.caches[1].Get(ctx, key); !errors.Is(err, context.Canceled) {
			s.Errorf("the first caller: %v", err)
		}
		begun := time.Now()
		v, err := l.caches[2].Get(context.Background(), key)
		if took := time.Since(begun); v != fmt.Sprint("value of ", key) || took > takes+8*latency+harness.Slack {
			s.Errorf("the second caller gets %q, %v after %v", v, err, took)
		}
		if runs := l.runs.Load(); runs != 1 {
			s.Errorf("the loader has run %d times", runs)
		}
	})
}
