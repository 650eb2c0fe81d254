//go:build long

package loads

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const fresh = 10 * time.Second

// clockCache is a shared cache whose values say when they were queried.
type clockCache struct {
	*cluster.Cache[time.Time]
	takes atomic.Int64 // the duration of a query
}

func newClockCache(s *harness.Simulation, takes time.Duration) *clockCache {
	nodes := s.Cluster(2)
	s.Settled()
	c := &clockCache{Cache: harness.Open(s.T, nodes[0].Node, "rows", cluster.Options[time.Time]{Fresh: fresh, TTL: time.Hour})}
	c.takes.Store(int64(takes))
	return c
}

func (c *clockCache) age(ctx context.Context, key string) (time.Duration, error) {
	queried, err := c.GetOrLoad(ctx, key, func(ctx context.Context) (time.Time, error) {
		select {
		case <-time.After(time.Duration(c.takes.Load())):
			return time.Now(), nil
		case <-ctx.Done():
			return time.Time{}, ctx.Err()
		}
	})
	return time.Since(queried), err
}

func (c *clockCache) ageWithin(timeout time.Duration, key string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return c.age(ctx, key)
}

// A hurried caller always comes just before a patient one.
func TestSimHurriedCallersPauseNoRefresh(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		c := newClockCache(s, 30*time.Millisecond)
		for end := after(4 * fresh); time.Now().Before(end); time.Sleep(time.Second / 2) {
			if age, err := c.ageWithin(time.Second, "row"); err != nil || age > fresh+time.Second {
				s.Errorf("a patient caller gets a value of %v: %v", age, err)
				return
			}
			time.Sleep(time.Second / 2)
			_, _ = c.ageWithin(20*time.Millisecond, "row")
			_, _ = c.ageWithin(time.Second, "row")
			time.Sleep(time.Second / 2)
			_, _ = c.ageWithin(20*time.Millisecond, "row")
		}
		if failures := c.Stats().RefreshFailures; failures > 0 {
			s.Errorf("%d refreshes have failed", failures)
		}
	})
}

func TestSimHungSourcePausesRefreshes(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		c := newClockCache(s, 30*time.Millisecond)
		_, _ = c.ageWithin(time.Second, "row")
		c.takes.Store(int64(time.Hour))
		for end := after(2 * fresh); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			_, _ = c.ageWithin(100*time.Millisecond, "row")
		}
		if got := c.Stats(); got.RefreshFailures < 3 || got.Loads > 6 {
			s.Errorf("%d loads and %d failed refreshes", got.Loads, got.RefreshFailures)
		}
	})
}

// After one slow query, all callers seem to have too little time.
func TestSimRefreshesResumeAfterASlowQuery(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		c := newClockCache(s, 3*time.Second)
		_, _ = c.ageWithin(time.Minute, "row")
		c.takes.Store(int64(10 * time.Millisecond))
		for end := after(3 * time.Minute); time.Now().Before(end); time.Sleep(time.Second) {
			if age, err := c.ageWithin(100*time.Millisecond, "row"); err != nil || age > time.Minute+time.Second {
				s.Errorf("got a value of %v: %v", age, err)
				return
			}
		}
	})
}

func TestSimPageOfDueRowsMeetsItsDeadline(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		c := newClockCache(s, 20*time.Millisecond)
		showPage := func(timeout time.Duration) (oldest time.Duration) {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			for row := range 40 {
				age, err := c.age(ctx, fmt.Sprint("row", row))
				if err != nil || ctx.Err() != nil {
					s.Errorf("row %d returns %v, and the page has ended with %v", row, err, ctx.Err())
					break
				}
				oldest = max(oldest, age)
			}
			return oldest
		}
		showPage(time.Minute)
		time.Sleep(3 * fresh)
		for range 3 {
			showPage(500 * time.Millisecond)
		}
		if oldest := showPage(500 * time.Millisecond); oldest > fresh {
			s.Errorf("the fourth page has a row of %v", oldest)
		}
	})
}

// The inner reads use the context of the request, so they compete with the outer functions for the same places.
func TestSimNestedFunctionsRecoverFromAStall(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		db := &source{Simulation: s, pool: make(chan struct{}, connections), reported: make(map[string]bool)}
		c := harness.Open(t, s.Cluster(1)[0].Node, "rows", cluster.Options[int]{})
		db.stall(3 * time.Second)
		healthy := after(4 * time.Second)
		db.repeat(400, healthy.Add(time.Second), func(i int) {
			begun := time.Now()
			request, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			_, err := c.GetOrLoad(request, fmt.Sprint("user", i), func(context.Context) (int, error) {
				if _, err := db.query(request, "user"); err != nil {
					return 0, err
				}
				return c.GetOrLoad(request, fmt.Sprint("team", i), func(context.Context) (int, error) { return db.query(request, "team") })
			})
			if err != nil && begun.After(healthy) {
				db.report("a read has failed a second after the stall: %v", err)
			}
		})
		db.callers.Wait()
	})
}
