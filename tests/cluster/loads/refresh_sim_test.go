//go:build long

package loads

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// anyCache is a shared or a local cache whose values say when they were queried.
type anyCache interface {
	GetOrLoad(context.Context, string, func(context.Context) (time.Time, error)) (time.Time, error)
	Stats() cluster.CacheStats
}

// shop is two replicas, of which the first reads rows with GetOrLoad.
type shop struct {
	*harness.Simulation
	rows    anyCache
	monitor *health.Monitor
	log     harness.NodeLog
}

func inShop(t *testing.T, kind string, play func(s *shop)) {
	harness.Simulate(t, 1, simnet.LAN(), func(simulation *harness.Simulation) {
		s := &shop{Simulation: simulation}
		s.Change = harness.LogTo(&s.log)
		nodes := s.Cluster(2)
		s.Settled()
		s.monitor = health.Watch(nodes[0].Node)
		health.Watch(nodes[1].Node)
		var err error
		if kind == "local" {
			s.rows, err = local.New(nodes[0].Node, "rows", local.Options[string, time.Time]{Fresh: fresh})
		} else {
			s.rows, err = cluster.NewCache(nodes[0].Node, "rows", cluster.Options[time.Time]{Fresh: fresh, TTL: time.Hour})
		}
		if err != nil {
			s.T.Fatal(err)
		}
		play(s)
	})
}

func inBothShops(t *testing.T, play func(s *shop)) {
	for _, kind := range []string{"local", "shared"} {
		t.Run(kind, func(t *testing.T) { inShop(t, kind, play) })
	}
}

func queryOf(takes time.Duration) func(context.Context) (time.Time, error) {
	return func(ctx context.Context) (time.Time, error) {
		select {
		case <-time.After(takes):
			return time.Now(), nil
		case <-ctx.Done():
			return time.Time{}, ctx.Err()
		}
	}
}

// age reads a row within a deadline. The read must not fail.
func (s *shop) age(key string, deadline, takes time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	queried, err := s.rows.GetOrLoad(ctx, key, queryOf(takes))
	if err != nil || ctx.Err() != nil {
		s.Errorf("a read returns %v, and its request has ended with %v", err, ctx.Err())
	}
	return time.Since(queried)
}

// showPage reads 40 rows, and reports whether it had time for that.
func (s *shop) showPage(deadline, takes time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	for row := range 40 {
		if _, err := s.rows.GetOrLoad(ctx, fmt.Sprint("row", row), queryOf(takes)); err != nil || ctx.Err() != nil {
			return false
		}
	}
	return true
}

// advice returns that of the condition about skipped refreshes, or "".
func (s *shop) advice() string {
	conditions := s.monitor.Verdict(context.Background()).Conditions
	at := slices.IndexFunc(conditions, func(c health.Condition) bool { return c.Name == "refreshes_skipped" && c.Level == health.Amber })
	if at < 0 {
		return ""
	}
	return conditions[at].Next
}

func TestSimPagesOutlastAHungDatabase(t *testing.T) {
	inBothShops(t, func(s *shop) {
		s.showPage(time.Hour, time.Millisecond)
		time.Sleep(fresh)
		failed := 0
		for range 24 {
			if !s.showPage(time.Second, time.Hour) {
				failed++
			}
			time.Sleep(time.Second / 8)
		}
		time.Sleep(2 * time.Second)
		begun := time.Now()
		s.showPage(time.Hour, time.Hour)
		if took := time.Since(begun); failed > 3 || took > cluster.DefaultLoadTimeout+time.Second {
			s.Errorf("%d of 24 pages have failed, and one without a deadline took %v", failed, took)
		}
	})
}

// Without the pause, each due row would wait for the owner.
func TestSimPageOutlastsAFrozenOwner(t *testing.T) {
	inShop(t, "shared", func(s *shop) {
		s.showPage(time.Hour, time.Millisecond)
		time.Sleep(fresh)
		other := s.All()[1]
		other.Freeze()
		defer other.Thaw()
		if !s.showPage(time.Second, time.Millisecond) {
			s.Errorf("the page has failed")
		}
	})
}

func TestSimCheapValueIsRefreshedBesideCostlyOnes(t *testing.T) {
	inBothShops(t, func(s *shop) {
		var oldest time.Duration
		for i := range 300 {
			s.age(fmt.Sprint("report", i%30), time.Minute, 400*time.Millisecond)
			time.Sleep(200 * time.Millisecond)
			oldest = max(oldest, s.age("price", 500*time.Millisecond, 5*time.Millisecond))
			if advice := s.advice(); advice != "" {
				s.T.Fatalf("the status advises: %s", advice)
			}
		}
		if oldest > time.Minute+time.Second {
			s.Errorf("the price was %v old", oldest)
		}
	})
}

func TestSimSkippedRefreshesAreLoud(t *testing.T) {
	inBothShops(t, func(s *shop) {
		readFor := func(length, deadline time.Duration) {
			for end := after(length); time.Now().Before(end); time.Sleep(5 * time.Second) {
				s.age("row", deadline, 600*time.Millisecond)
			}
		}
		readFor(3*time.Minute, time.Second)
		stats, advice := s.rows.Stats(), s.advice()
		if stats.RefreshesSkipped == 0 || stats.LoadFailures > 0 || !strings.Contains(advice, "loader") {
			s.Errorf("%d refreshes were skipped, %d loads have failed, and the advice is %q", stats.RefreshesSkipped, stats.LoadFailures, advice)
		}
		if lines := s.log.Count("too little time for a refresh", "rows"); lines != 2 {
			s.Errorf("the log has %d tries, want one a minute", lines)
		}
		readFor(70*time.Second, time.Minute)
		if advice := s.advice(); advice != "" {
			s.Errorf("all callers have enough time, and the status advises: %s", advice)
		}
	})
}

// The function goes by the context of its request, so the try cannot cut it off.
func TestSimTryEndsBeforeItsCall(t *testing.T) {
	inBothShops(t, func(s *shop) {
		const takes = 800 * time.Millisecond
		s.age("row", time.Minute, takes)
		time.Sleep(time.Minute)
		request, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		var hasEnded atomic.Bool
		_, err := s.rows.GetOrLoad(request, "row", func(context.Context) (time.Time, error) {
			defer hasEnded.Store(true)
			return queryOf(takes)(request)
		})
		if err != nil || !hasEnded.Load() {
			s.Errorf("the call has returned %v, and its function has ended: %v", err, hasEnded.Load())
		}
	})
}

func TestSimValueThatEndsSoonGetsNoTry(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const life, takes = 70 * time.Second, 600 * time.Millisecond
		o := cluster.Options[time.Time]{Fresh: fresh, TTLOf: func(string, time.Time) time.Duration { return life }}
		alone := &shop{Simulation: s, rows: harness.Open(s.T, s.Cluster(1)[0].Node, "rows", o)}
		alone.age("row", time.Minute, takes)
		time.Sleep(life - takes/2)
		alone.age("row", time.Second, takes)
	})
}

// The callers give an owner 50 ms, and one is 60 ms away.
func TestSimFarOwnerStopsNoOtherRefresh(t *testing.T) {
	inShop(t, "shared", func(s *shop) {
		reader, other := s.All()[0], s.All()[1]
		far, own := s.OwnedBy(other, "rows", 1)[0], s.OwnedBy(reader, "rows", 1)[0]
		s.age(far, time.Minute, time.Millisecond)
		time.Sleep(2 * time.Second)
		s.MoveAway(other, 30*time.Millisecond)
		for range 200 {
			s.age(far, 200*time.Millisecond, time.Millisecond)
			if age := s.age(own, time.Second, time.Millisecond); age > 2*fresh {
				s.T.Fatalf("the reader's own key is %v old", age)
			}
			time.Sleep(300 * time.Millisecond)
		}
	})
}

type (
	oldRow struct{ A int }
	newRow struct{ A, B int }
)

// The stored value lacks a field, so the hit queries.
func TestSimReloadEndsBeforeItsCall(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		old := harness.Open(s.T, nodes[0].Node, "rows", cluster.Options[oldRow]{})
		next := harness.Open(s.T, nodes[1].Node, "rows", cluster.Options[newRow]{})
		if _, err := old.GetOrLoad(context.Background(), "k", func(context.Context) (oldRow, error) { return oldRow{1}, nil }); err != nil {
			s.T.Fatal(err)
		}
		request, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		var hasEnded atomic.Bool
		row, err := next.GetOrLoad(request, "k", func(ctx context.Context) (newRow, error) {
			defer hasEnded.Store(true)
			_, err := queryOf(2 * time.Second)(ctx)
			return newRow{1, 2}, err
		})
		if err == nil || !hasEnded.Load() {
			s.Errorf("the call has returned %v and %v, and its function has ended: %v", row, err, hasEnded.Load())
		}
	})
}
