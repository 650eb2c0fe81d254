package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// A killed process is out of every table within 200 ms, and its keys are served again within
// 500 ms. Calls for other owners' keys do not notice.
func TestSimCrash(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulate(t, seed, sim.LAN(), func(s *simulation) {
			nodes := s.cluster(5)
			s.settled()
			victim := nodes[seed%5]
			theirs := s.ownedBy(victim, "c", 20)
			var others []string
			for _, n := range nodes {
				if n != victim {
					others = append(others, s.ownedBy(n, "c", 5)...)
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
							if err := n.c.Set(context.Background(), key, []byte("v")); err != nil {
								t.Errorf("a Set elsewhere: %v", err)
							}
						} else if _, err := n.c.Get(context.Background(), key); err != nil && !errors.Is(err, ErrNotFound) {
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
			s.kill(victim)
			survivors := s.all()
			for _, n := range survivors {
				eventually(t, "it is dropped", func() bool { return n.peers.Get(victim.id) == nil })
			}
			dropped := time.Since(begin)
			for i, key := range theirs {
				if err := survivors[i%4].c.Set(context.Background(), key, []byte("v")); err != nil {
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
			s.agreed()
			// Gossip takes it for a member for some time more.
			time.Sleep(20 * time.Second)
			s.agreed()
			t.Logf("dropped after %v, its keys served after %v; the longest call elsewhere took %v", dropped, served, longest)
		})
	})
}

// A silent host is out of every table within 5 s. So is a process that was stopped, although
// its host accepts connections for it.
func TestSimSilentHost(t *testing.T) {
	needLong(t)
	for name, silence := range map[string]func(*simulation, *simNode){
		"host gone": func(s *simulation, victim *simNode) {
			s.drop(victim)
			victim.host.Crash()
			s.cleanup(victim)
		},
		"process stopped": func(_ *simulation, victim *simNode) { victim.proc.Freeze() },
	} {
		t.Run(name, func(t *testing.T) {
			longest := time.Duration(0)
			for seed := range uint64(4) {
				simulate(t, 70+seed, sim.LAN(), func(s *simulation) {
					nodes := s.cluster(5)
					s.settled()
					victim := nodes[2]
					others := slices.DeleteFunc(s.all(), func(n *simNode) bool { return n == victim })
					theirs := s.ownedBy(victim, "c", 20)
					begin := time.Now()
					silence(s, victim)
					for i, key := range theirs {
						for others[i%4].c.Set(context.Background(), key, []byte("v")) != nil {
							if time.Since(begin) > 10*time.Second {
								t.Fatalf("%s is not served", key)
							}
						}
					}
					served := time.Since(begin)
					if served > 5*time.Second {
						t.Errorf("its keys were served after %v", served)
					}
					longest = max(longest, served)
					victim.proc.Thaw()
					s.agreed()
				})
			}
			t.Logf("its keys were served after %v at most", longest)
		})
	}
}

// No member drops one that refuses a single other member, as a firewall between the two does.
func TestSimRefusedByOne(t *testing.T) {
	simulate(t, 8, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(4)
		s.settled()
		a, b := nodes[0].host.Name(), nodes[1].host.Name()
		s.net.Cut(a, b, sim.Refuse)
		s.net.ResetStreams(a, b)
		for range 100 {
			time.Sleep(50 * time.Millisecond)
			for _, n := range nodes {
				if len(n.members.View().Table.Members) != 4 {
					t.Fatalf("after a refusal %s has %+v", n.Name(), n.Members())
				}
			}
		}
		s.net.Heal()
		s.agreed()
	})
}

// A member refuses new connections of two others, and only one reaches it. It stays, and so do its near
// copies: a write waits until they are revoked.
func TestSimRefusedByTwo(t *testing.T) {
	simulate(t, 52, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		nodes := s.cluster(4)
		s.settled()
		reader := nodes[1]
		slow := s.net.Link(nodes[3].host.Name(), nodes[0].host.Name())
		slow.Latency = 10 * time.Millisecond // so the other one says first that it is connected
		s.net.SetLink(nodes[3].host.Name(), nodes[0].host.Name(), slow)
		keys := s.ownedBy(nodes[0], "c", 20)
		for _, value := range []string{"old", "new"} {
			for _, key := range keys {
				if err := nodes[0].c.Set(ctx, key, []byte(value)); err != nil {
					t.Fatal(err)
				}
				if v, err := reader.c.Get(ctx, key); string(v) != value {
					t.Errorf("%s: %q, %v", key, v, err)
				}
			}
			s.net.Cut(nodes[2].host.Name(), reader.host.Name(), sim.Refuse) // its connection stays
			s.net.Cut(nodes[0].host.Name(), reader.host.Name(), sim.Refuse)
			s.net.ResetStreams(nodes[0].host.Name(), reader.host.Name())
			time.Sleep(200 * time.Millisecond)
		}
		s.net.Heal()
		s.agreed()
	})
}

// A member that lives, and has refused everybody for a while, is let in again when it answers.
// All slots are taken anew then.
func TestSimRefusedForAWhile(t *testing.T) {
	needLong(t)
	for _, lasts := range []time.Duration{300 * time.Millisecond, time.Second, 20 * time.Second} {
		simulate(t, 9, sim.LAN(), func(s *simulation) {
			nodes := s.cluster(4)
			s.settled()
			victim := nodes[3]
			for _, n := range nodes[:3] {
				s.net.Cut(n.host.Name(), victim.host.Name(), sim.Refuse)
				s.net.ResetStreams(n.host.Name(), victim.host.Name())
			}
			time.Sleep(250 * time.Millisecond)
			for _, n := range nodes[:3] {
				if n.peers.Get(victim.id) != nil {
					t.Errorf("%s has not dropped it", n.Name())
				}
			}
			ctx := context.Background()
			for i := range 50 {
				if err := nodes[i%3].c.Set(ctx, fmt.Sprint("k", i), []byte("new")); err != nil {
					t.Errorf("%v: %v", lasts, err)
				}
			}
			time.Sleep(lasts - 250*time.Millisecond)
			s.net.Heal()
			healed := time.Now()
			s.agreed()
			took := time.Since(healed)
			if took > 30*time.Second {
				t.Errorf("all agreed after %v", took)
			}
			t.Logf("refused for %v: all agreed %v later", lasts, took)
			for i := range 50 {
				for _, n := range nodes {
					if v, err := n.c.Get(ctx, fmt.Sprint("k", i)); err != nil || string(v) != "new" {
						t.Errorf("%s: k%d is %q, %v", n.Name(), i, v, err)
					}
				}
			}
		})
	}
}

// A node crashes and is restarted with the same name and another address, at once or a minute
// later. It is let in and takes its slots back, and nobody talks to the old address.
func TestSimRestartElsewhere(t *testing.T) {
	slow.Test(t)
	for _, later := range []time.Duration{0, time.Minute} {
		simulate(t, 10, sim.LAN(), func(s *simulation) {
			nodes := s.cluster(3)
			s.settled()
			old := nodes[1]
			slots := old.Stats().SlotsOwned
			s.kill(old)
			time.Sleep(later)
			h := s.host()
			begin := time.Now()
			n := s.joinOn(h, old.Name())
			s.agreed()
			took := time.Since(begin)
			if got := n.Stats().SlotsActive; got != slots {
				t.Errorf("it had %d slots and has %d", slots, got)
			}
			for _, o := range s.all() {
				if o.peers.Get(old.id) != nil {
					t.Errorf("%s has a link to the old run", o.Name())
				}
				if o != n && (o.peers.Get(n.id) == nil || o.peers.Get(n.id).Addr != n.PeerAddr()) {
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

// The address may be the same too: the members notice that another process answers there.
func TestSimRestartInPlace(t *testing.T) {
	simulate(t, 11, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(3)
		s.settled()
		old := nodes[1]
		s.kill(old)
		begin := time.Now()
		n := s.joinOn(old.host, old.Name())
		s.agreed()
		t.Logf("in its place after %v", time.Since(begin))
		if !slices.ContainsFunc(nodes[0].Members(), func(m Member) bool { return m.Peer == n.PeerAddr() && m.State == "alive" }) {
			t.Errorf("%+v", nodes[0].Members())
		}
	})
}

// A Delete does not wait for a process that is known to be gone, even if the table without it
// is not there yet.
func TestSimDeleteWhileOneIsTakenOut(t *testing.T) {
	simulate(t, 6, sim.LAN(), func(s *simulation) {
		s.change = backups(0)
		nodes := s.cluster(3)
		s.settled()
		one, victim := nodes[0], nodes[2]
		key := s.ownedBy(one, "c", 1)[0]
		if err := one.c.Set(context.Background(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		victim.proc.Freeze()
		done := make(chan error)
		go func() { done <- one.c.Delete(context.Background(), key) }() // ends with the Delete
		synctest.Wait()
		began := time.Now()
		one.members.Update(func(r *roster.Roster, now time.Duration) { r.Refused(now, victim.id) })
		if err := <-done; err != nil || time.Since(began) > 100*time.Millisecond {
			t.Errorf("it took %v: %v", time.Since(began), err)
		}
		victim.proc.Thaw()
	})
}
