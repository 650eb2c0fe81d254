package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// Pages of three times the memory leave idle sessions alone, also on members that have not opened
// their cache, and at the backups.
func TestSimReserve(t *testing.T) {
	for _, reserve := range []float64{0, 0.25} {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			ctx := context.Background()
			for i := range 3 {
				s.joinWith(s.host(), fmt.Sprint("n", i), func(c *Config) { c.Memory = 8 << 20 })
			}
			s.settled()
			nodes := s.all()
			sessions, err := NewCache(nodes[0].Node, "sessions", Options[[]byte]{Reserve: reserve})
			if err != nil {
				t.Fatal(err)
			}
			set := func(c *Cache[[]byte], count, size int) {
				for i := range count {
					if err := c.Set(ctx, fmt.Sprint(i), make([]byte, size)); err != nil {
						t.Fatal(err)
					}
				}
			}
			set(sessions, 500, 400)
			time.Sleep(5 * time.Minute) // of gossip
			set(openBytes(t, nodes[1].Node, "pages"), 2000, 20_000)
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
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		_, err := NewCache(s.join("n").Node, "c", Options[string]{Reserve: 25})
		if err == nil || !strings.Contains(err.Error(), "from 0 to 1") {
			t.Errorf("a Reserve of 25 gives %v", err)
		}
	})
}

// Pages fill every node. All members are then replaced or lost, one at a time.
func TestSimReserveWhileMembersChange(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		const count = 300
		join := func(name string) (*simNode, *Cache[[]byte]) {
			n := s.joinWith(s.host(), name, func(c *Config) { c.Memory = 8 << 20 })
			return n, openEach(t, []*Node{n.Node}, "sessions", Options[[]byte]{Reserve: 0.5})[0]
		}
		a, sessions := join("a")
		b, _ := join("b")
		c, _ := join("c")
		s.settled()
		fillCache(t, sessions, count)
		for i, change := range []func(){func() { s.leave(a) }, func() { join("d") }, func() { s.crash(false, b) }, func() { s.leave(c) }} {
			pages := openBytes(t, c.Node, "pages")
			for page := range 3000 { // small, so that they leave no gaps
				if err := pages.Set(context.Background(), fmt.Sprint(i, "/", page), make([]byte, 5000)); err != nil {
					t.Fatal(err)
				}
			}
			change()
			s.settled()
			eventually(t, fmt.Sprint("all sessions have their copies after change ", i), func() bool {
				copies := 0
				for _, n := range s.all() {
					copies += n.Stats().Caches["sessions"].Entries
				}
				return copies == count*min(2, len(s.all()))
			})
		}
	})
}

func TestValueWithALockIsCharged(t *testing.T) {
	type cart struct {
		sync.Mutex
		Text string
	}
	virtual(t, func(t *bubble) {
		c := openEach(t, startNodes(t, 1, nil), "c", Options[*cart]{})[0]
		if err := c.Set(context.Background(), "k", &cart{Text: strings.Repeat("x", 100_000)}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Get(context.Background(), "k"); err != nil || c.Stats().Bytes < 200_000 {
			t.Errorf("100,000 bytes and their decoded form are charged %d bytes: %v", c.Stats().Bytes, err)
		}
	})
}
