//go:build long

package loads

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// After one slow query, all callers seem to have too little time. The first try, after a minute, shows that they have enough.
func TestSimOneQuickQueryOutweighsASlowOne(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const fresh, every = 2 * time.Second, time.Second / 2
		c := &clockCache{Cache: harness.Open(s.T, s.Cluster(2)[0].Node, "rows", cluster.Options[time.Time]{Fresh: fresh, TTL: time.Hour})}
		c.takes.Store(int64(3 * time.Second))
		_, _ = c.ageWithin(time.Minute, "row")
		c.takes.Store(int64(5 * time.Millisecond))
		firstTry, most := after(time.Minute+every), time.Minute+every
		for end := after(90 * time.Second); time.Now().Before(end); time.Sleep(every) {
			if time.Now().After(firstTry) {
				most = fresh + every
			}
			if age, err := c.ageWithin(200*time.Millisecond, "row"); err != nil || age > most {
				s.Errorf("after %v the value is %v old: %v", time.Since(s.Start), age, err)
				return
			}
		}
	})
}

// A query that fails at once does not show how long a successful one takes.
func TestSimQuickFailureLeavesCallersHurried(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		c := newClockCache(s, 3*time.Second)
		_, _ = c.ageWithin(time.Minute, "row")
		time.Sleep(time.Minute + time.Second)
		ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		defer cancel()
		_, _ = c.GetOrLoad(ctx, "row", func(context.Context) (time.Time, error) { return time.Time{}, errors.New("refused") })
		if failures := c.Stats().RefreshFailures; failures != 1 {
			s.Errorf("%d refreshes have failed, want 1", failures)
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		if _, err := c.ageWithin(200*time.Millisecond, "row"); err != nil || time.Since(began) > 100*time.Millisecond {
			s.Errorf("a hit takes %v: %v", time.Since(began), err)
		}
	})
}
