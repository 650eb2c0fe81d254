//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// onThreeMembers runs f with a cache on each of three members.
func onThreeMembers[V any](t *testing.T, o cluster.Options[V], f func(s *harness.Simulation, caches []*cluster.Cache[V])) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var nodes []*cluster.Node
		for _, n := range s.Cluster(3) {
			nodes = append(nodes, n.Node)
		}
		f(s, harness.OpenEach(s.T, nodes, "pairs", o))
	})
}

// loadTime returns a loader whose value is the time of its start.
func loadTime(takes time.Duration, runs *atomic.Int64) func(context.Context, string) (time.Time, error) {
	return func(context.Context, string) (time.Time, error) {
		runs.Add(1)
		defer time.Sleep(takes)
		return time.Now(), nil
	}
}

func TestSimTouchedValueIsRefreshed(t *testing.T) {
	const fresh, takes, lasts = time.Second, 100 * time.Millisecond, 6 * time.Second
	var runs atomic.Int64
	o := cluster.Options[time.Time]{TTL: time.Minute, Fresh: fresh, Load: loadTime(takes, &runs)}
	onThreeMembers(t, o, func(s *harness.Simulation, caches []*cluster.Cache[time.Time]) {
		ctx, reader := context.Background(), 0
		for _, key := range []string{"a", "b", "c"} { // so the reader is an owner, a backup or neither
			runs.Store(0)
			end := time.Now().Add(lasts)
			if _, err := caches[reader].Get(ctx, key); err != nil {
				s.T.Fatal(err)
			}
			var touching sync.WaitGroup
			for _, c := range caches {
				touching.Go(func() { // a Touch is in flight most of the time
					for ; time.Now().Before(end); time.Sleep(3 * time.Millisecond) {
						if err := c.Touch(ctx, key, time.Minute); err != nil {
							s.Errorf("Touch: %v", err)
						}
					}
				})
			}
			var oldest time.Duration
			for ; time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
				loaded, _ := caches[reader].Get(ctx, key)
				oldest = max(oldest, time.Since(loaded))
			}
			touching.Wait()
			time.Sleep(2 * takes)
			if oldest > fresh+3*takes || runs.Load() > int64(lasts/fresh)+1 {
				s.Errorf("a value was %v old, and the loader has run %d times in %v", oldest, runs.Load(), lasts)
			}
		}
	})
}

// A backup takes over both the end and the age of a touched value.
func TestSimTouchKeepsTheAgeAcrossACrash(t *testing.T) {
	const fresh = 20 * time.Second
	var runs atomic.Int64
	o := cluster.Options[time.Time]{TTL: fresh, Fresh: fresh, Load: loadTime(0, &runs)}
	onThreeMembers(t, o, func(s *harness.Simulation, caches []*cluster.Cache[time.Time]) {
		ctx, keys := context.Background(), twentyKeys()
		for _, key := range keys {
			if err := caches[0].Set(ctx, key, time.Now()); err != nil {
				s.T.Fatal(err)
			}
		}
		time.Sleep(fresh * 3 / 4)
		for _, key := range keys {
			if err := caches[1].Touch(ctx, key, time.Hour); err != nil {
				s.T.Fatal(err)
			}
		}
		s.Crash(false, s.All()[2])
		s.Agreed()
		time.Sleep(fresh / 2)
		old, err := caches[0].GetMany(ctx, keys)
		for _, stored := range old {
			if time.Since(stored) < fresh {
				s.Errorf("a touched value was lost")
			}
		}
		time.Sleep(time.Second)
		if err != nil || runs.Load() != 20 {
			s.Errorf("%d of 20 values were refreshed, with the error %v", runs.Load(), err)
		}
	})
}

func twentyKeys() (keys []string) {
	for i := range 20 {
		keys = append(keys, fmt.Sprint("key", i))
	}
	return keys
}

func TestSimRefreshKeepsNamedTags(t *testing.T) {
	o := cluster.Options[string]{
		Fresh: time.Second,
		Load:  func(context.Context, string) (string, error) { return "loaded", nil },
		Tags:  func(_, v string) []string { return []string{v} },
	}
	for _, tt := range []struct {
		named, invalidated string
		left               int
	}{
		{"named", "named", 0},
		{"named", "loaded", 0},
		{"named", "set", 20},
		{"set", "set", 0}, // Options.Tags has given it too
	} {
		onThreeMembers(t, o, func(s *harness.Simulation, caches []*cluster.Cache[string]) {
			ctx, keys := context.Background(), twentyKeys()
			for _, key := range keys {
				if err := caches[0].Set(ctx, key, "set", cluster.Tags(tt.named)); err != nil {
					s.T.Fatal(err)
				}
			}
			for _, c := range caches { // the first read refreshes, and so do the others
				time.Sleep(2 * time.Second)
				if _, err := c.GetMany(ctx, keys); err != nil {
					s.T.Fatal(err)
				}
			}
			time.Sleep(100 * time.Millisecond)
			viewer := harness.OpenBytes(s.T, s.All()[1].Node, "pairs")
			before, _ := viewer.GetMany(ctx, keys)
			err := caches[2].InvalidateTags(ctx, tt.invalidated)
			after, readErr := viewer.GetMany(ctx, keys)
			if err := errors.Join(err, readErr); err != nil || len(before) != 20 || string(before[keys[0]]) != "loaded" || len(after) != tt.left {
				s.Errorf("%+v: %d of %d values like %q are still served, with the error %v", tt, len(after), len(before), before[keys[0]], err)
			}
		})
	}
}

// A refresh fetches the old value for its tags, and the link needs 0.3 s for that.
func TestSimLargeValueIsRefreshedOverASlowLink(t *testing.T) {
	const size = 600 << 10
	link := simnet.LAN()
	link.Bandwidth = 2 << 20
	o := cluster.Options[[]byte]{
		Fresh: 5 * time.Second,
		Load:  func(context.Context, string) ([]byte, error) { return make([]byte, size+1), nil },
	}
	harness.Simulate(t, 1, link, func(s *harness.Simulation) {
		ctx, nodes := context.Background(), harness.OnlyNodes(s.Cluster(2))
		s.BackedUp(1)
		harness.BackupsRead(s.T, nodes...)
		viewer := harness.OpenBytes(s.T, nodes[0], "pairs")
		for i, c := range harness.OpenEach(s.T, nodes, "pairs", o) { // one of them is not the owner
			if err := c.Set(ctx, "key", make([]byte, size)); err != nil {
				s.T.Fatal(err)
			}
			time.Sleep(o.Fresh + time.Second)
			if _, err := c.Get(ctx, "key"); err != nil {
				s.T.Fatal(err)
			}
			time.Sleep(3 * time.Second)
			if v, err := viewer.Get(ctx, "key"); len(v) != size+1 {
				s.Errorf("after a refresh on node %d, the value has %d bytes, with the error %v", i, len(v), err)
			}
		}
	})
}
