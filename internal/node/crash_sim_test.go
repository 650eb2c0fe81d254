//go:build long

package node_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A killed process is out of every table within 200 ms, and its keys are served again within
// 500 ms. Calls for other owners' keys do not notice.
func TestSimCrash(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(5)
			s.Settled()
			victim := nodes[seed%5]
			theirs := s.OwnedBy(victim, "c", 20)
			var others []string
			for _, n := range nodes {
				if n != victim {
					others = append(others, s.OwnedBy(n, "c", 5)...)
				}
			}
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			var mu sync.Mutex // guards longest
			longest := time.Duration(0)
			for _, n := range nodes {
				if n == victim {
					continue
				}
				clients.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						begin := time.Now()
						key := others[i%len(others)]
						if i%3 == 0 {
							if err := n.C.Set(context.Background(), key, []byte("v")); err != nil {
								t.Errorf("a Set elsewhere: %v", err)
							}
						} else if _, err := n.C.Get(context.Background(), key); err != nil && !errors.Is(err, cluster.ErrNotFound) {
							t.Errorf("a Get elsewhere: %v", err)
						}
						mu.Lock()
						longest = max(longest, time.Since(begin))
						mu.Unlock()
						time.Sleep(time.Millisecond)
					}
				})
			}
			time.Sleep(100 * time.Millisecond)
			begin := time.Now()
			s.Kill(victim)
			survivors := s.All()
			for _, n := range survivors {
				harness.Eventually(t, "it is dropped", func() bool { return node.Of(n).Inside().Peers.Get(node.Of(victim).Inside().ID) == nil })
			}
			dropped := time.Since(begin)
			for i, key := range theirs {
				if err := survivors[i%4].C.Set(context.Background(), key, []byte("v")); err != nil {
					t.Errorf("its key: %v", err)
				}
			}
			served := time.Since(begin)
			if dropped > 200*time.Millisecond || served > 500*time.Millisecond {
				t.Errorf("dropped after %v, its keys served after %v", dropped, served)
			}
			stop()
			clients.Wait()
			if longest > 250*time.Millisecond {
				t.Errorf("the longest call for another's key took %v", longest)
			}
			s.Agreed()
			// Gossip takes it for a member for some time more.
			time.Sleep(20 * time.Second)
			s.Agreed()
			t.Logf("dropped after %v, its keys served after %v; the longest call elsewhere took %v", dropped, served, longest)
		})
	})
}

// No member drops one that refuses a single other member, as a firewall between the two does.
func TestSimRefusedByOne(t *testing.T) {
	harness.Simulate(t, 8, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(4)
		s.Settled()
		a, b := nodes[0].Host.Name(), nodes[1].Host.Name()
		s.Net.Cut(a, b, simnet.Refuse)
		s.Net.ResetStreams(a, b)
		for range 100 {
			time.Sleep(50 * time.Millisecond)
			for _, n := range nodes {
				if len(node.Of(n).Inside().Members.View().Table.Members) != 4 {
					t.Fatalf("after a refusal %s has %+v", n.Name(), n.Members())
				}
			}
		}
		s.Net.Heal()
		s.Agreed()
	})
}

// A node crashes and is restarted with the same name and another address, at once or a minute
// later. It is let in and takes its slots back, and nobody talks to the old address.
func TestSimRestartElsewhere(t *testing.T) {
	for _, later := range []time.Duration{0, time.Minute} {
		harness.Simulate(t, 10, simnet.LAN(), func(s *harness.Simulation) {
			nodes := s.Cluster(3)
			s.Settled()
			old := nodes[1]
			slots := old.Stats().SlotsOwned
			s.Kill(old)
			time.Sleep(later)
			h := s.Host()
			begin := time.Now()
			n := s.JoinOn(h, old.Name())
			s.Agreed()
			took := time.Since(begin)
			if got := n.Stats().SlotsActive; got != slots {
				t.Errorf("it had %d slots and has %d", slots, got)
			}
			for _, o := range s.All() {
				if node.Of(o).Inside().Peers.Get(node.Of(old).Inside().ID) != nil {
					t.Errorf("%s has a link to the old run", o.Name())
				}
				if o != n && (node.Of(o).Inside().Peers.Get(node.Of(n).Inside().ID) == nil || node.Of(o).Inside().Peers.Get(node.Of(n).Inside().ID).Addr != n.PeerAddr()) {
					t.Errorf("%s has no link to the new address", o.Name())
				}
			}
			if took > 10*time.Second {
				t.Errorf("it took %v", took)
			}
			t.Logf("restarted %v later: in its place after %v", later, took)
		})
	}
}

// A Delete does not wait for a process that is known to be gone, even if the table without it
// is not there yet.
func TestSimDeleteWhileOneIsTakenOut(t *testing.T) {
	harness.Simulate(t, 6, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(0)
		nodes := s.Cluster(3)
		s.Settled()
		one, victim := nodes[0], nodes[2]
		key := s.OwnedBy(one, "c", 1)[0]
		if err := one.C.Set(context.Background(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		victim.Proc.Freeze()
		done := make(chan error)
		go func() { done <- one.C.Delete(context.Background(), key) }() // ends with the Delete
		synctest.Wait()
		began := time.Now()
		node.Of(one).Inside().Members.Update(func(r *roster.Roster, now time.Duration) { r.Refused(now, node.Of(victim).Inside().ID) })
		if err := <-done; err != nil || time.Since(began) > 100*time.Millisecond {
			t.Errorf("it took %v: %v", time.Since(began), err)
		}
		victim.Proc.Thaw()
	})
}

// A member is killed before the first heartbeat, and one node is slower to check its refusals. If that node
// dropped it on the other's word, it would wait for the member's leases, and a Clear would fail.
func TestSimCrashOfANewMemberEndsItsLeases(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		victim, slower := nodes[0], nodes[1]
		s.Fill(50)
		s.Net.SetLink(slower.Host.Name(), victim.Host.Name(), simnet.Link{Latency: 10 * time.Millisecond})
		s.Kill(victim)
		if err := slower.C.Clear(context.Background()); err != nil {
			s.T.Error(err)
		}
	})
}
