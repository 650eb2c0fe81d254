//go:build long

package ratelimit

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// failedWrites adds up the failed writes of all caches.
func failedWrites(n *cluster.Node) (sum uint64) {
	for _, c := range n.Stats().Caches {
		sum += c.FailedWrites
	}
	return sum
}

// Three times as many addresses as the reserve holds reach a login limiter.
func TestSimScanFailsNoOtherLimiter(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Memory = 8 << 20 }
		nodes := s.Cluster(3)
		monitor := health.Watch(nodes[0].Node)
		health.Watch(nodes[1].Node)
		health.Watch(nodes[2].Node)
		o := Options{Limit: 20, Per: time.Hour, Reserve: 1.0 / 64}
		logins, err := New(nodes[0].Node, "logins", Options{Limit: 20, Per: time.Minute, Reserve: o.Reserve})
		if err != nil {
			s.T.Fatal(err)
		}
		for i := range 3000 {
			if passes(s.T, logins, fmt.Sprint("address ", i), 1) != 1 {
				s.T.Fatalf("address %d is refused", i)
			}
		}
		tenants := []*Limiter{open(s.T, nodes[1].Node, o), open(s.T, nodes[2].Node, o)}
		for i := range 10 {
			key := fmt.Sprint("tenant ", i)
			if passed := passes(s.T, tenants[0], key, 15) + passes(s.T, tenants[1], key, 15); passed != o.Limit {
				s.Errorf("%d calls of %s have passed", passed, key)
			}
		}
		for _, n := range nodes {
			if full, failed := n.Stats().Caches["ratelimit"].Full, failedWrites(n.Node); full == 0 || failed > 0 {
				s.Errorf("on %s, %d writes found no room, and %d count as failed", n.Name(), full, failed)
			}
		}
		time.Sleep(10 * time.Second)
		if all := monitor.Verdict(s.T.Context()).Conditions; len(all) != 1 || all[0].Title != "The reserve of ratelimit is full" {
			s.Errorf("the status is %+v", all)
		}
	})
}

// tinyReserve is quick to fill.
const tinyReserve = 1.0 / 4096

// fillReserve leaves no room for an entry on any node, for some time.
func fillReserve(t testing.TB, l *Limiter, lasts time.Duration) {
	t.Helper()
	for i, refused := 0, 0; refused < 50; i++ {
		err := l.store.entries.Set(t.Context(), fmt.Sprint("filler ", time.Now().UnixNano(), i), make([]byte, groupSize), cluster.TTL(lasts))
		if errors.Is(err, cluster.ErrFull) {
			refused++
		} else if err != nil {
			t.Fatal(err)
		} else {
			refused = 0
		}
	}
}

func TestSimKeyFromABucketGetsItsLimitOnlyOnceMore(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		l := open(s.T, s.Cluster(3)[0].Node, Options{Limit: 20, Per: time.Hour, Reserve: tinyReserve})
		var passed []int
		for range 2 {
			fillReserve(s.T, l, 5*time.Second)
			passed = append(passed, passes(s.T, l, "ada", 30))
			time.Sleep(6 * time.Second)
			passed = append(passed, passes(s.T, l, "ada", 30))
		}
		if !slices.Equal(passed, []int{20, 20, 0, 0}) {
			s.Errorf("while the reserve is full and free in turn, %v calls pass", passed)
		}
		if err := l.Reset(s.T.Context(), "ada"); err != nil {
			s.T.Fatal(err)
		}
		d := demand{limit: l.o.Limit, per: l.o.Per}
		if v, err := l.store.readBucketFirst(s.T.Context(), digestOf("ada"), d); err != nil || v.remaining != 20 || passes(s.T, l, "ada", 30) != 20 {
			s.Errorf("Reset has not emptied both logs: the bucket says %+v, %v", v, err)
		}
	})
}

// Each way in which there is no room at all returns ErrFull, and counts one failed write.
func TestSimNoRoomIsAFailure(t *testing.T) {
	o := Options{Limit: 1, Per: time.Hour, Reserve: tinyReserve}
	for name, prepare := range map[string]func(*testing.T, *cluster.Node, *Limiter) error{
		"the key's bucket is full": func(t *testing.T, _ *cluster.Node, l *Limiter) error {
			fillReserve(t, l, time.Hour)
			return l.store.buckets.Set(t.Context(), l.store.bucketKey(digestOf("ada")), make([]byte, maxBucket), cluster.TTL(2*time.Hour))
		},
		"there are no buckets": func(t *testing.T, n *cluster.Node, l *Limiter) error {
			fillReserve(t, l, time.Hour)
			for i := range 15 {
				harness.Open(t, n, fmt.Sprint("reserved", i), cluster.Options[int]{Reserve: 0.01})
			}
			return nil
		},
		"has used up its Reserve": func(t *testing.T, n *cluster.Node, l *Limiter) error { // the key's entry cannot grow
			passes(t, open(t, n, o), "ada", 1)
			err := l.store.entries.Set(t.Context(), "ballast", []byte{0})
			for size := 1; err == nil; size += 100 {
				err = l.store.entries.Set(t.Context(), "ballast", make([]byte, size))
			}
			return nil
		},
	} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			n := s.Cluster(1)[0].Node
			l := open(s.T, n, Options{Limit: 20, Per: o.Per, Reserve: o.Reserve})
			if err := prepare(s.T, n, l); err != nil {
				s.T.Fatal(err)
			}
			r, err := l.Allow(s.T.Context(), "ada")
			if r.Allowed || !errors.Is(err, cluster.ErrFull) || !strings.Contains(err.Error(), name) || failedWrites(n) != 1 {
				s.Errorf("%s: Allow returns %+v, %v, and %d writes count as failed", name, r, err, failedWrites(n))
			}
		})
	}
}
