//go:build long

package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// TestSimGrowth measures what calls, joins and gossip cost with more and more nodes. Virtual time
// has the latencies of a LAN, but not the time that processors need. Each call takes as many
// messages as docs/internals/decisions.md says.
func TestSimGrowth(t *testing.T) {
	most := cmp.Or(*harness.Nodes, 10)
	var b strings.Builder
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change, s.Near = harness.Backups(0), -1
		for i := range most {
			began := time.Now()
			n := s.StartOn(s.Host(), fmt.Sprint("n", i), s.Addrs(), nil)
			s.Use(n)
			var took, owned time.Duration
			for took == 0 || unserved(s) != nil {
				if st := n.Stats(); took == 0 && st.SlotsOwned > 0 {
					if owned == 0 {
						owned = time.Since(began)
					}
					if st.SlotsActive == st.SlotsOwned {
						took = time.Since(began)
					}
				}
				if time.Since(began) > 10*time.Second {
					t.Fatalf("with %d nodes not all serve: %v", i+1, unserved(s))
				}
				time.Sleep(time.Millisecond)
			}
			everyone := time.Since(began)
			if count := i + 1; count == most || slices.Contains([]int{1, 3, 10, 30, 100}, count) {
				fmt.Fprintf(&b, "| %d | %v | %v | %v |", count, ms(took-owned), ms(took), ms(everyone))
				costs(s, &b, uint64(count))
			}
		}
	})
	t.Logf("virtual time in ms, messages between nodes, bytes without headers:\n"+
		"| nodes | take | join | all know of it | packets, B/s a node | streams, B/s a node | set | bytes | get | bytes | delete | bytes | clear | bytes |\n"+
		"| ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |\n%s", &b)
}

func ms(d time.Duration) float64 { return float64(d.Round(100*time.Microsecond)) / 1e6 }

// unserved names a node that does not know all members, or does not serve all that it owns.
func unserved(s *harness.Simulation) error {
	nodes := s.All()
	for _, n := range nodes {
		if st := n.Stats(); st.Members != len(nodes) || st.SlotsOwned == 0 || st.SlotsActive != st.SlotsOwned {
			return fmt.Errorf("%s knows %d of %d members and serves %d of %d slots", st.Name, st.Members, len(nodes), st.SlotsActive, st.SlotsOwned)
		}
	}
	return nil
}

// costs makes calls for keys that others own, if there are others.
func costs(s *harness.Simulation, b *strings.Builder, count uint64) {
	const calls = 20
	self := s.All()[0]
	ctx := context.Background()
	s.Settled()
	time.Sleep(time.Minute) // the joins are still being told on
	before := s.Net.Stats()
	idle := 10 * time.Second
	time.Sleep(idle)
	after := s.Net.Stats()
	each := uint64(idle.Seconds()) * count
	fmt.Fprintf(b, " %d | %d |", (after.InPackets-before.InPackets)/each, (after.Bytes-before.Bytes)/each)
	var keys []string
	for i := 0; len(keys) < calls; i++ {
		if key := fmt.Sprintf("%064d", i); count == 1 || self.Where("c", key).Owner != self.Name() {
			keys = append(keys, key)
		}
	}
	value := make([]byte, 400)
	for _, c := range []struct {
		name string
		want uint64
		call func(key string) error
	}{
		{"set", 1, func(key string) error { return self.C.Set(ctx, key, value) }},
		{"get", 1, func(key string) error { _, err := self.C.Get(ctx, key); return err }},
		{"delete", 1, func(key string) error { return self.C.Delete(ctx, key) }},
		{"clear", 3 * (count - 1), func(string) error { return self.C.Clear(ctx) }},
	} {
		if count == 1 {
			c.want = 0
		}
		var messages, bytes uint64
		betweenExchanges(s, func() {
			before, began := sent(s), s.Net.Stats()
			for _, key := range keys {
				if err := c.call(key); err != nil && !errors.Is(err, cluster.ErrNotFound) {
					s.Errorf("%s with %d nodes: %v", c.name, count, err)
				}
			}
			// The last ones may be sent after the call.
			harness.Eventually(s.T, "all messages of "+c.name+" have been sent", func() bool { return sent(s)-before >= c.want*calls })
			messages, bytes = sent(s)-before, s.Net.Stats().Bytes-began.Bytes
		})
		if messages != c.want*calls {
			s.Errorf("%d calls of %s with %d nodes took %d messages, not %d each", calls, c.name, count, messages, c.want)
		}
		fmt.Fprintf(b, " %d | %d |", c.want, bytes/calls)
	}
	b.WriteByte('\n')
}

// betweenExchanges repeats a measurement until gossip has exchanged no state during it. Such an exchange can
// bring a member the generation of a clear before the clear does, which then needs a second round.
func betweenExchanges(s *harness.Simulation, measure func()) {
	const exchangeTakes = 10 * time.Millisecond
	for range 100 {
		dials := s.Net.Stats().Dials
		time.Sleep(exchangeTakes)
		if measure(); s.Net.Stats().Dials == dials {
			return
		}
	}
	s.Errorf("gossip has exchanged state during each of 100 measurements")
}

// sent counts what all nodes have sent to others, but for answers to requests.
func sent(s *harness.Simulation) (sum uint64) {
	for _, n := range s.All() {
		st := n.Stats()
		for _, c := range st.Messages {
			sum += c
		}
		for _, c := range st.Requests {
			sum += c
		}
	}
	return sum
}

// Many nodes join one after another, each in little time, and in the end all agree.
func TestSimManyNodes(t *testing.T) {
	count := cmp.Or(*harness.Nodes, 40)
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(1)
		var longest time.Duration
		for i := range count {
			begin := time.Now()
			s.Join(fmt.Sprint("n", i))
			longest = max(longest, time.Since(begin))
		}
		s.Agreed()
		s.Fill(1000)
		s.NoneLost(1000)
		t.Logf("%d nodes; a join took %v at most", count, longest)
		if longest > 500*time.Millisecond {
			s.Errorf("a join took %v", longest)
		}
	})
}
