//go:build long

package calls

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Pages of three times the memory leave idle sessions alone, also on members that have not opened
// their cache, and at the backups.
func TestSimReserve(t *testing.T) {
	for _, reserve := range []float64{0, 0.25} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			ctx := context.Background()
			for i := range 3 {
				s.JoinWith(s.Host(), fmt.Sprint("n", i), func(c *cluster.Config) { c.Memory = 8 << 20 })
			}
			s.Settled()
			nodes := s.All()
			sessions := harness.Open(t, nodes[0].Node, "sessions", cluster.Options[[]byte]{Reserve: reserve})
			set := func(c *cluster.Cache[[]byte], count, size int) {
				for i := range count {
					if err := c.Set(ctx, fmt.Sprint(i), make([]byte, size)); err != nil {
						t.Fatal(err)
					}
				}
			}
			set(sessions, 500, 400)
			time.Sleep(5 * time.Minute) // of gossip
			set(harness.OpenBytes(t, nodes[1].Node, "pages"), 2000, 20_000)
			copies := 0
			for _, n := range nodes {
				copies += n.Stats().Caches["sessions"].Entries
			}
			if reserve > 0 && copies != 1000 || reserve == 0 && copies > 100 {
				t.Errorf("with a reserve of %v, 500 sessions have %d copies", reserve, copies)
			}
		})
	}
}

func TestReserveIsAPart(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		_, err := cluster.NewCache(s.Join("n").Node, "c", cluster.Options[string]{Reserve: 25})
		if err == nil || !strings.Contains(err.Error(), "from 0 to 1") {
			t.Errorf("a Reserve of 25 gives %v", err)
		}
	})
}

// The first node goes on with the caches of an earlier release, which have all reserves.
func TestSimLimitOfReserves(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const limit = 16
		for _, release := range []string{"old", "new"} {
			n := s.Join(release)
			time.Sleep(time.Minute) // it learns the reserves of the other
			for i := range limit + 1 {
				_, err := cluster.NewCache(n.Node, fmt.Sprint(release, i), cluster.Options[string]{Reserve: 0.01})
				if (err == nil) != (i < limit) || err != nil && !strings.Contains(err.Error(), "16 caches have one") {
					t.Errorf("cache %d of the %s release gets %v", i+1, release, err)
				}
			}
		}
	})
}

// Pages fill every node. All members are then replaced or lost, one at a time.
func TestSimReserveWhileMembersChange(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const count = 300
		join := func(name string) (*harness.SimNode, *cluster.Cache[[]byte]) {
			n := s.JoinWith(s.Host(), name, func(c *cluster.Config) { c.Memory = 8 << 20 })
			return n, harness.OpenEach(t, []*cluster.Node{n.Node}, "sessions", cluster.Options[[]byte]{Reserve: 0.5})[0]
		}
		a, sessions := join("a")
		b, _ := join("b")
		c, _ := join("c")
		s.Settled()
		harness.FillCache(t, sessions, count)
		for i, change := range []func(){func() { s.Leave(a) }, func() { join("d") }, func() { s.Crash(false, b) }, func() { s.Leave(c) }} {
			pages := harness.OpenBytes(t, c.Node, "pages")
			for page := range 3000 { // small, so that they leave no gaps
				if err := pages.Set(context.Background(), fmt.Sprint(i, "/", page), make([]byte, 5000)); err != nil {
					t.Fatal(err)
				}
			}
			change()
			s.Settled()
			harness.Eventually(t, fmt.Sprint("all sessions have their copies after change ", i), func() bool {
				copies := 0
				for _, n := range s.All() {
					copies += n.Stats().Caches["sessions"].Entries
				}
				return copies == count*min(2, len(s.All()))
			})
		}
	})
}

func TestValueWithALockIsCharged(t *testing.T) {
	type cart struct {
		sync.Mutex
		Text string
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 1, nil)
		c := harness.OpenEach(t, nodes, "c", cluster.Options[*cart]{Clone: harness.Sharing[*cart]})[0]
		if err := c.Set(context.Background(), "k", &cart{Text: strings.Repeat("x", 100_000)}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Get(context.Background(), "k"); err != nil || nodes[0].Stats().Store.DecodedBytes < 100_000 {
			t.Errorf("the decoded form of 100,000 bytes is charged %d bytes: %v", nodes[0].Stats().Store.DecodedBytes, err)
		}
	})
}
