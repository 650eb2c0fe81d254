package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/sim"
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
