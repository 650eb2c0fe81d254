//go:build long

package gossip

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// Without this package, memberlist never reunites the two halves once it has forgotten the
// dead members.
func TestHealedSplitFindsItself(t *testing.T) {
	sizes := []int{2, 4}
	if slow.IsLong() {
		sizes = append(sizes, 10)
	}
	for _, n := range sizes {
		for _, apart := range []time.Duration{0, 45 * time.Second, 2 * time.Minute} { // after all have noticed
			t.Run(fmt.Sprintf("nodes=%d/apart=%v", n, apart), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					net, hosts, all := simulate(t, n+1)
					_ = all[0].Leave(t.Context()) // it was the only seed, so seeds do not help
					_ = all[0].Close()
					hosts, all = hosts[1:], all[1:]
					time.Sleep(30 * time.Second)
					left := make(map[string]bool)
					for _, h := range hosts[:n/2] {
						left[h.addr.String()] = true
					}
					net.setCut(func(from, to string) bool { return left[from] != left[to] })
					for _, p := range all {
						until(t, "the other half has failed", func() bool { return len(p.Members()) == n/2-1 })
					}
					time.Sleep(apart)
					for _, p := range all {
						if len(p.Members()) != n/2-1 {
							t.Fatalf("%s has %q while cut off", p.cfg.ID, p.ids())
						}
					}
					net.setCut(nil)
					begin := time.Now()
					for _, p := range all {
						until(t, "all are members again", func() bool { return len(p.Members()) == n-1 })
					}
					t.Logf("together again after %v", time.Since(begin))
					time.Sleep(time.Minute)
					for _, p := range all {
						if len(p.Members()) != n-1 {
							t.Errorf("a minute later %s has %q", p.cfg.ID, p.ids())
						}
					}
				})
			})
		}
	}
}

// Two nodes start alone, each with the other's address, at the same time or hours apart.
func TestTwoSoloStartsMeet(t *testing.T) {
	for _, later := range []time.Duration{0, 3 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			net := newNetwork(t)
			x, y := net.host(0), net.host(1)
			net.setCut(func(_, _ string) bool { return true })
			a := start(t, Config{ID: "a", Transport: x.open, Join: []string{y.addr.String(), x.addr.String()}})
			time.Sleep(later)
			b := start(t, Config{ID: "b", Transport: y.open, Join: []string{y.addr.String(), x.addr.String()}})
			time.Sleep(time.Minute)
			net.setCut(nil)
			begin := time.Now()
			meet(t, a, b)
			t.Logf("started %v apart, met after %v", later, time.Since(begin))
		})
	}
}

// Two clusters that started apart meet when a node knows a seed in each, although both have
// members already.
func TestClustersMeetBySeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		var all []*peer
		var seeds []string
		for i := range 4 {
			h := net.host(i)
			seeds = append(seeds, h.addr.String())
			if i == 2 {
				seeds = seeds[2:]
			}
			all = append(all, start(t, Config{ID: fmt.Sprint("n", i), Transport: h.open, Join: seeds}))
		}
		time.Sleep(5 * time.Minute)
		if got := all[0].ids(); got != "n1" {
			t.Fatalf("n0 has %q", got)
		}
		// n4 knows one of each.
		all = append(all, start(t, Config{ID: "n4", Transport: net.host(4).open, Join: []string{"10.0.0.1", "10.0.0.3"}}))
		meet(t, all...)
	})
}

func TestLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ms := newMembers()
		m := func(i int) Member { return Member{ID: fmt.Sprint("n", i), Addr: fmt.Sprint("10.0.0.1:", i)} }
		fail := func(i int) {
			ms.happened(Joined, m(i))
			ms.happened(Failed, m(i))
			time.Sleep(time.Second)
		}
		for i := range maxLost + 10 {
			fail(i)
		}
		fail(20) // it fails again
		ms.happened(Joined, Member{ID: "other", Addr: m(12).Addr})
		ms.forget(m(13).Addr)
		got := ms.lostAddrs()
		slices.Sort(got)
		var want []string
		for i := 10; i < maxLost+10; i++ { // the first ones that failed are forgotten
			if i != 12 && i != 13 {
				want = append(want, m(i).Addr)
			}
		}
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%d are asked: %v, want %d: %v", len(got), got, len(want), want)
		}
		time.Sleep(lostFor - 1500*time.Millisecond) // only the last one failed less than a day ago
		if got := ms.lostAddrs(); len(got) != 1 || got[0] != m(20).Addr {
			t.Errorf("a day later these are kept: %v", got)
		}
	})
}

// A member that failed is asked soon, and then less and less often.
func TestPausesGrow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, hosts, all := simulate(t, 2)
		time.Sleep(time.Minute)
		var tries []time.Time
		net.setDialed(func(to string) {
			if to == hosts[1].addr.String() && all[0].ids() == "" {
				tries = append(tries, time.Now())
			}
		})
		_ = all[1].Close()
		until(t, "it has failed", func() bool { return all[0].ids() == "" })
		begin := time.Now()
		time.Sleep(5 * time.Minute)
		net.setDialed(nil)
		if len(tries) < 20 || len(tries) > 50 || tries[0].Sub(begin) > firstPause {
			t.Fatalf("it failed at %v and is tried %d times in 5 minutes, at %v", begin, len(tries), tries)
		}
		for i := range tries[1:] {
			if d := tries[i+1].Sub(tries[i]); d > longestPause || i == 0 && d > 2*firstPause {
				t.Errorf("pause %d is %v", i, d)
			}
		}
	})
}
