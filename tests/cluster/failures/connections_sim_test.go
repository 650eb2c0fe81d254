//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// n1 and n2 cannot reach each other, and n3 reaches both. After 3 s everything works: calls, clears,
// changes of members, and a stop of a process.
func TestSimBrokenLink(t *testing.T) {
	for how, cut := range map[string]func(n *simnet.Network, a, b string){
		"dropped":         func(n *simnet.Network, a, b string) { n.Split([]string{a}, []string{b}, simnet.BlackHole) },
		"refused":         func(n *simnet.Network, a, b string) { n.Split([]string{a}, []string{b}, simnet.Refuse) },
		"refused one way": func(n *simnet.Network, a, b string) { n.Cut(a, b, simnet.Refuse) },
	} {
		t.Run(how, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Change = harness.Backups(1)
				nodes := s.Cluster(3)
				ctx := context.Background()
				rounds := 0
				round := func(what string) { // every node writes every key, and all nodes read that
					rounds++
					for i := range 30 {
						key := fmt.Sprint("k", i)
						for _, n := range s.All() {
							value := fmt.Sprint(n.Name(), "/", rounds)
							if err := n.C.Set(ctx, key, []byte(value)); err != nil {
								t.Fatalf("%s: %s writes a key of %s: %v", what, n.Name(), n.Where("c", key).Owner, err)
							}
							for _, r := range s.All() {
								if v, err := r.C.Get(ctx, key); err != nil || string(v) != value {
									t.Fatalf("%s: %s reads a key of %s: %q, %v; want %q", what, r.Name(), r.Where("c", key).Owner, v, err, value)
								}
							}
						}
					}
					for _, n := range s.All() {
						if err := n.Keep.Clear(ctx); err != nil {
							t.Fatalf("%s: %s clears: %v", what, n.Name(), err)
						}
					}
				}
				round("before")
				keys := make(map[*harness.SimNode][]string)
				for _, n := range nodes {
					keys[n] = s.OwnedBy(n, "keep", 10)
				}
				cut(s.Net, nodes[0].Host.Name(), nodes[1].Host.Name())
				if took := reads(s, keys); took > 3*time.Second {
					t.Errorf("a third node relays after %v", took)
				}
				round("broken")
				late := s.Join("n4")
				s.Settled()
				round("a member has joined")
				s.Kill(late)
				s.Settled()
				round("a member was killed")
				for _, stopped := range nodes { // the third one relays
					for _, lasts := range []time.Duration{1500 * time.Millisecond, 3 * time.Second, 10 * time.Second} {
						stopped.Freeze()
						time.Sleep(lasts)
						stopped.Thaw()
						s.Settled()
						round(fmt.Sprintf("%s was stopped for %v", stopped.Name(), lasts))
					}
				}
				s.Net.Heal()
				harness.Eventually(t, "the two talk directly", func() bool {
					return !nodes[0].Stats().Peers["n2"].Relayed && !nodes[1].Stats().Peers["n1"].Relayed
				})
				round("healed")
			})
		})
	}
}

// A member's dials to a newcomer get no answer. A relay is there before a call times out.
func TestSimBlockedNewcomer(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes, h := s.Cluster(3), s.Host()
		s.Net.Split(harness.HostsOf(nodes[2:]), []string{h.Name()}, simnet.BlackHole)
		begin := time.Now()
		s.JoinOn(h, "late")
		s.Linked()
		if took := time.Since(begin); took > time.Second {
			t.Errorf("all are connected after %v", took)
		}
	})
}

// The first handshakes with a slow newcomer time out. Nobody searches for a relay: in a large
// cluster these searches made the nodes slower still, until it fell apart.
func TestSimSlowNewcomer(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes, h := s.Cluster(3), s.Host()
		for _, other := range harness.HostsOf(nodes) {
			s.Net.SetLink(h.Name(), other, simnet.Link{Latency: 150 * time.Millisecond})
		}
		late := s.JoinOn(h, "late")
		s.Linked()
		for _, n := range append(nodes, late) {
			if asked := n.Stats().Requests["relay"]; asked > 0 {
				t.Errorf("%s has asked for a relay %d times", n.Name(), asked)
			}
		}
	})
}

// stallWithin is how long calls may fail after a connection has gone dead without
// a word: until that is noticed, and a new one made.
const stallWithin = wire.MaxSilence*5/4 + 100*time.Millisecond

// reads tells how long it takes until every node reads every other's keys from
// there. No call may outlive its deadline meanwhile.
func reads(s *harness.Simulation, keys map[*harness.SimNode][]string) time.Duration {
	s.T.Helper()
	begin := time.Now()
	for _, from := range s.All() {
		for _, list := range keys {
			for _, key := range list {
				for {
					called := time.Now()
					_, err := from.Keep.Read(context.Background(), key) // a backup would answer a Get
					if took := time.Since(called); took > harness.RequestTimeout {
						s.Errorf("a call took %v", took)
					}
					if err == nil || errors.Is(err, cluster.ErrNotFound) {
						break
					}
					if time.Since(begin) > time.Minute {
						s.Errorf("%s cannot read %q: %v", from.Name(), key, err)
						return time.Since(begin)
					}
				}
			}
		}
	}
	return time.Since(begin)
}

// A connection that has died silently is noticed and replaced, whether calls use it or not.
func TestSimDeadConnections(t *testing.T) {
	for _, idle := range []time.Duration{0, 10 * time.Second} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Near = -1
			nodes := s.Cluster(3)
			keys := make(map[*harness.SimNode][]string)
			for _, n := range nodes {
				keys[n] = s.OwnedBy(n, "keep", 10)
			}
			s.Linked()
			for _, n := range nodes[1:] {
				s.Net.ForgetStreams(nodes[0].Host.Name(), n.Host.Name())
			}
			time.Sleep(idle)
			within := stallWithin
			if idle > stallWithin {
				within = 100 * time.Millisecond
			}
			if took := reads(s, keys); took > within {
				s.Errorf("after %v: %v until all can be read, over %v", idle, took, within)
			}
			for _, n := range nodes {
				if len(n.Members()) != 3 {
					s.Errorf("%s has members %v", n.Name(), n.Members())
				}
			}
		})
	}
}
