//go:build long

package restart

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimOrderlyStopKeepsEverything(t *testing.T) {
	for _, c := range []struct {
		name                  string
		nodes, fence          int
		stopApart, startApart time.Duration
	}{
		{"the only node", 1, 0, 0, 0},
		{"two at once", 2, 0, 0, 0},
		{"three at once, started late", 3, 0, 0, 28 * time.Second},
		{"one after the other", 3, 0, inTurn, 20 * time.Second},
		{"at once, with the fence", 3, 2, 0, 0},
		{"one after the other, with the fence", 3, 2, inTurn, 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, c.nodes, func(s *site, all ...*machine) {
				s.Secret = harness.TestSecret
				s.Change = func(cfg *cluster.Config) { cfg.Fence = c.fence }
				s.filled(all...)
				check := s.history(all[0])
				for range 2 { // the first to leave is the first to start, and then the last
					s.stopApart(c.stopApart, all...)
					time.Sleep(time.Minute)
					s.startApart(c.startApart, all...)
					s.agreed(all...)
					s.has(keys, all...)
					slices.Reverse(all)
				}
				check(all[0])
				for _, m := range all {
					if st := m.node().Stats(); st.NotRestored != "" || st.SlotsLost != 0 || m.log.Count("not handed over") > 0 {
						t.Errorf("%s reports a loss: %q, %d slots", m.name, st.NotRestored, st.SlotsLost)
					}
				}
			})
		})
	}
}

// history makes all that a stop must keep beside plain values. The function that it returns checks it, two to ten minutes later.
func (s *site) history(m *machine) func(*machine) {
	t, c, begin := s.T, m.cache(), time.Now()
	s.must(c.Set(ctx, "brief", "x", cluster.TTL(30*time.Second)))
	s.must(c.Set(ctx, "lasting", "x", cluster.TTL(time.Hour)))
	s.must(c.Set(ctx, "tagged", "x", cluster.Tags("later")))
	s.must(c.Set(ctx, "invalidated", "x", cluster.Tags("before")))
	s.must(c.InvalidateTags(ctx, "before"))
	s.must(c.Set(ctx, "deleted", "x"))
	s.must(c.Delete(ctx, "deleted"))
	other := harness.OpenBytes(t, m.node(), "other")
	s.must(other.Set(ctx, "cleared", []byte("x")))
	s.must(other.Clear(ctx))
	s.must(other.Set(ctx, "after", []byte("x")))
	return func(m *machine) {
		c, other := m.cache(), harness.OpenBytes(t, m.node(), "other")
		for key, want := range map[string]string{"brief": "", "lasting": "x", "tagged": "x", "invalidated": "", "deleted": ""} {
			if got := s.get(m, key); got != want {
				t.Errorf("%s is %q, want %q", key, got, want)
			}
		}
		if got, err := other.GetMany(ctx, []string{"cleared", "after"}); err != nil || len(got) != 1 || got["after"] == nil {
			t.Errorf("a cleared cache has %q, %v", got, err)
		}
		item, err := c.Read(ctx, "lasting")
		if want := begin.Add(time.Hour); err != nil || item.Expires.Sub(want).Abs() > 100*time.Millisecond {
			t.Errorf("the value expires at %v, want %v: %v", item.Expires, want, err)
		}
		for _, err := range []error{c.Set(ctx, "deleted", "late"), c.Set(ctx, "new", "late", cluster.Tags("before"))} {
			if !errors.Is(err, cluster.ErrDeleted) || errors.Is(err, cluster.ErrMaybeDeleted) {
				t.Errorf("a late write returns %v, want a certain refusal", err)
			}
		}
		for i := range 20 {
			s.must(c.Set(ctx, fmt.Sprint("fresh", i), "x")) // no slot is in doubt
		}
		if s.must(c.InvalidateTags(ctx, "later")); s.get(m, "tagged") != "" {
			t.Error("a value has lost its tag")
		}
	}
}

// small makes room for about 100 values of 10 kB.
func small(cfg *cluster.Config) {
	cfg.Memory, cfg.MaxValue, cfg.Backups, cfg.NearTTL = 1100<<10, 200<<10, -1, -1
}

// No node has room for all entries, so each has to save its own.
func TestSimFullNodesThatStopAtOnceKeepEverything(t *testing.T) {
	simulate(t, 3, func(s *site, all ...*machine) {
		s.Change = small
		s.start(all...)
		s.agreed(all...)
		check := s.fillLarge(all[0], keys)
		s.stop(all...)
		s.start(all...)
		check(all[0])
	})
}

func TestSimLastNodeLogsWhatDoesNotFit(t *testing.T) {
	simulate(t, 2, func(s *site, all ...*machine) {
		a, b := all[0], all[1]
		s.Change = small
		s.start(a, b)
		s.agreed(a, b)
		const count = 130
		for i := range count {
			s.must(a.cache().Set(ctx, key(i), strings.Repeat("x", 10_000)))
		}
		s.stopApart(inTurn, a, b)
		s.start(a, b)
		lost := 0
		for i := range count {
			if s.get(a, key(i)) == "" {
				lost++
			}
		}
		if lost == 0 || lost > count/2 {
			t.Errorf("%d of %d entries are lost", lost, count)
		}
		s.logged(b, "level=WARN", "Memory is full", fmt.Sprintf("entries=%d\n", lost))
	})
}

func TestSimTokensRiseAcrossAStop(t *testing.T) {
	simulate(t, 1, func(s *site, all ...*machine) {
		m, ahead := all[0], 30*time.Second
		m.change = func(cfg *cluster.Config) {
			offset := ahead
			harness.Env(cfg).Wall = func() time.Time { return time.Now().Add(offset) }
		}
		token := func() int64 {
			s.start(m)
			defer s.stop(m)
			locks, err := lock.New(m.node(), lock.Options{})
			s.must(err)
			held, err := locks.Lock(ctx, "job")
			s.must(err)
			s.must(held.Unlock(ctx))
			return held.Token()
		}
		first := token()
		ahead = 0
		if second := token(); second <= first {
			t.Errorf("token %d comes after %d", second, first)
		}
	})
}

func TestSimFolderKeepsTheDefaultName(t *testing.T) {
	simulate(t, 1, func(s *site, all ...*machine) {
		m := all[0]
		m.change = func(cfg *cluster.Config) { cfg.Name = "" }
		s.start(m)
		name := m.node().Name()
		s.stop(m)
		if s.start(m); m.node().Name() != name {
			t.Errorf("%s is now called %s", name, m.node().Name())
		}
	})
}
