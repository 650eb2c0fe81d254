package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

func logTo(l *nodeLog) func(*Config) {
	return func(c *Config) { c.Logger = l.logger() }
}

// Settings are changed by restarting one node after another. Meanwhile nothing is lost,
// and each side says once what is different.
func TestSimSettingsChangeNodeByNode(t *testing.T) {
	needLong(t)
	const low, high, entries = 1000, 2000, 200
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		logs := make([]nodeLog, 3)
		nodes := make([]*simNode, 3)
		start := func(i, maxValue, backups, fence int) {
			n := s.startOn(s.host(), fmt.Sprint("n", i), s.addrs(), func(c *Config) {
				logTo(&logs[i])(c)
				c.MaxValue, c.Backups, c.Fence = maxValue, backups, fence
			})
			s.use(n)
			nodes[i] = n
		}
		serving := func() {
			s.agreed()
			for _, n := range nodes {
				eventually(t, "it may answer", n.authority.MayAnswer)
			}
		}
		for i := range nodes {
			start(i, low, 1, 2)
		}
		serving()
		s.fill(entries)
		for i := range nodes {
			s.leave(nodes[i])
			start(i, high, 2, 3)
			serving()
			for j, n := range nodes {
				err := n.c.Set(ctx, "long", make([]byte, high))
				if all := i == len(nodes)-1; all != (err == nil) || !all && !errors.Is(err, ErrTooLarge) {
					t.Errorf("%d nodes have the higher MaxValue: n%d sets a longer value: %v", i+1, j, err)
				}
			}
		}
		for _, n := range nodes {
			if v, err := n.c.Get(ctx, "long"); len(v) != high {
				t.Errorf("%s has %d bytes, %v", n.Name(), len(v), err)
			}
		}
		s.noneLost(entries)
		if b := nodes[0].Stats().Backups; b != 2 {
			t.Errorf("%d backups", b)
		}
		for _, setting := range []string{
			"setting=Backups member=n0 there=2 here=1", "setting=MaxValue member=n0 there=2000 here=1000", "setting=Fence member=n0 there=3 here=2",
		} {
			if n := logs[1].count("level=WARN", setting); n != 1 {
				t.Errorf("n1 logs %q %d times", setting, n)
			}
		}
		if n := logs[0].count("level=WARN", "setting=Fence member=n1 there=2 here=3"); n != 1 {
			t.Errorf("n0 logs n1's fence %d times", n)
		}
	})
}

// A node whose settings would break a promise does not start, and says why. The others go
// on without it.
func TestSimSettingsThatDoNotFit(t *testing.T) {
	for _, c := range []struct {
		name     string
		all, one func(*Config)
		want     string
	}{
		{"no fence", func(c *Config) { c.Fence = 2 }, func(c *Config) { c.Fence = 0 }, "Fence is 0, but 2 on n"},
		{"a fence", nil, func(c *Config) { c.Fence = 2 }, "Fence is 2, but 0 on n"},
		{"short values", nil, func(c *Config) { c.MaxValue = 1000 }, "MaxValue is 1000, but at least 1048576 on all members"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				s.change = c.all
				s.cluster(2)
				h := s.host()
				cfg := s.config("odd", h, h.Process(), s.addrs())
				if c.all != nil {
					c.all(&cfg)
				}
				c.one(&cfg)
				begin := time.Now()
				n, err := Start(context.Background(), cfg)
				if err == nil {
					s.closing.Go(func() { _ = n.Close() })
				}
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("error %v, want %q", err, c.want)
				}
				t.Logf("after %v: %v", time.Since(begin), err)
				s.agreed()
				for _, n := range s.all() {
					eventually(t, "it may answer", n.authority.MayAnswer)
					if err := n.c.Clear(context.Background()); err != nil {
						t.Error(err)
					}
				}
			})
		})
	}
}

// A node logs that its cluster has outgrown its fence, once each time.
func TestSimFenceTooLow(t *testing.T) {
	needLong(t)
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var logs nodeLog
		s.change = func(c *Config) { c.Fence = 2 }
		first := s.startOn(s.host(), "first", nil, logTo(&logs))
		s.use(first)
		s.join("second")
		s.join("third")
		for want := range 3 {
			time.Sleep(time.Minute)
			if n := logs.count("level=WARN", "more than half", "fence=2 members=4"); n != want {
				t.Errorf("it is logged %d times, not %d", n, want)
			}
			if want > 0 {
				s.leave(s.all()[3])
				time.Sleep(time.Minute)
			}
			s.join(fmt.Sprint("fourth", want))
		}
	})
}

// Neighbours log once how they have opened a cache differently.
func TestSimCacheOptionsDiffer(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var logs [2]nodeLog
		for i := range logs {
			n := s.startOn(s.host(), fmt.Sprint("n", i), s.addrs(), logTo(&logs[i]))
			s.use(n)
			o := Options[string]{TTL: time.Duration(i+1)*time.Minute + 1}
			if i == 1 {
				o.Codec = jsonCodec[string]{}
			}
			users, err := NewCache(n.Node, "users", o)
			if err != nil {
				t.Fatal(err)
			}
			waitActive(t, n.Node)
			if err := users.Set(context.Background(), "k", "v"); err != nil {
				t.Error(err)
			}
		}
		s.agreed()
		time.Sleep(5 * time.Minute)
		for i := range logs {
			for _, want := range []string{"setting=TTL", "setting=Codec"} {
				if n := logs[i].count("level=WARN", want, fmt.Sprint("member=n", 1-i), "cache=users"); n != 1 {
					t.Errorf("n%d logs %s %d times", i, want, n)
				}
			}
			if n := logs[i].count("not the same"); n != 2 {
				t.Errorf("n%d logs %d differences", i, n)
			}
		}
	})
}

// Two clusters that began apart, one with a fence and one without, do not become one when
// they find each other.
func TestSimFencedMeetsUnfenced(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		later := s.host()
		var logs nodeLog
		s.change = func(c *Config) { c.Fence = 1 }
		fenced := s.startOn(s.host(), "fenced", []string{later.Addr() + simPort}, logTo(&logs))
		s.use(fenced)
		waitActive(t, fenced.Node)
		none := s.startOn(later, "none", nil, func(c *Config) { c.Fence = 0 })
		defer func() { _ = none.Close() }()
		time.Sleep(time.Minute)
		if a, b := fenced.Stats().Members, none.Stats().Members; a != 1 || b != 1 {
			t.Errorf("they are one cluster: %d and %d members", a, b)
		}
		for _, n := range []*simNode{fenced, none} {
			if err := n.c.Set(ctx, "k", []byte(n.Name())); err != nil {
				t.Error(err)
			}
			if err := n.c.Clear(ctx); err != nil {
				t.Error(err)
			}
		}
		if n := logs.count("level=WARN", "setting=Fence member=none there=0 here=1"); n != 1 {
			t.Errorf("it is logged %d times", n)
		}
	})
}
