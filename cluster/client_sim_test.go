package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// tryClient starts a client on a host. It is closed when the simulation ends.
func tryClient(s *simulation, h *sim.Host, name string, join []string, change func(*Config)) (*simNode, error) {
	p := h.Process()
	cfg, stall := s.config(name, h, p, join), new(stall)
	cfg.Client, cfg.stall = true, stall.wait
	for _, f := range []func(*Config){s.change, change} {
		if f != nil {
			f(&cfg)
		}
	}
	node, err := Start(context.Background(), cfg)
	if err != nil {
		return nil, err
	}
	s.t.Cleanup(func() { _ = node.Close() })
	n := s.simNode(node, h)
	n.proc, n.stall = p, stall
	return n, nil
}

func startClient(s *simulation, name string, join []string) *simNode {
	s.t.Helper()
	n, err := tryClient(s, s.host(), name, join, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

// follows waits until a client has the table of the members.
func follows(s *simulation, client *simNode, members ...*simNode) {
	s.t.Helper()
	eventually(s.t, "the client has the members' table", func() bool {
		return client.Ready() == nil && !slices.ContainsFunc(members, func(n *simNode) bool {
			return n.members.View().Table.Digest != client.members.View().Table.Digest
		})
	})
}

// randomCalls makes calls on a node, which the simulation checks for stale reads. With mayFail they may
// end in doubt.
func randomCalls(ctx context.Context, s *simulation, n *simNode, id int, mayFail bool) {
	r := rand.New(rand.NewPCG(s.seed, uint64(id)))
	for ctx.Err() == nil {
		key := fmt.Sprintf("hot%d/%d", r.IntN(4), time.Since(s.start)/time.Second)
		s.history.randomCall(context.Background(), n.c, key, id, r, func(key string, d callRecord, err error) {
			s.history.end("c/"+key, d, err)
			doubt := errors.Is(err, ErrUnavailable) || errors.As(err, new(*PartialError))
			if d.failed(err) && !d.mayFail(err) && (!mayFail || !doubt) {
				s.errorf("a %v on %s failed: %v", d.kind, n.Name(), err)
			}
		})
		time.Sleep(time.Duration(r.IntN(20_000)) * time.Microsecond)
	}
}

// Clients that leave, are killed, lose their host or hang cost the members no call and no time, and leave
// nothing behind.
func TestSimHundredClientsComeAndGo(t *testing.T) {
	slow.Test(t)
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		var log nodeLog
		s.history.expires = false // very short TTLs are logged
		nodes := s.cluster(3)
		s.change = func(c *Config) { c.Logger = log.logger() }
		nodes = append(nodes, s.join("logs"))
		s.change = nil
		s.settled()
		log.next()
		view := nodes[0].members.View()
		ctx, stop := context.WithCancel(context.Background())
		var calling sync.WaitGroup
		for i, n := range nodes {
			calling.Go(func() { randomCalls(ctx, s, n, i, false) })
		}
		var frozen []*simNode
		for i := range 100 {
			begin := time.Now()
			c := startClient(s, fmt.Sprint("job", i), s.addrs())
			if took := time.Since(begin); took > 20*time.Millisecond {
				t.Errorf("client %d started in %v", i, took)
			}
			key := fmt.Sprint("job", i)
			err := c.keep.Set(ctx, key, []byte("v"), Tags("jobs"))
			if _, failed := c.keep.Get(ctx, key); err != nil || failed != nil {
				t.Errorf("client %d: %v, %v", i, err, failed)
			}
			switch i % 4 {
			case 0:
				err = c.Leave(context.Background())
			case 1:
				c.proc.Kill()
			case 2:
				c.host.Crash()
			case 3:
				c.freeze()
				frozen = append(frozen, c)
			}
			begin = time.Now()
			keep := nodes[i%4].keep
			err = errors.Join(err, keep.Set(ctx, key, []byte("w")), keep.InvalidateTags(ctx, "jobs"), keep.Clear(ctx))
			if took := time.Since(begin); err != nil || took > 20*time.Millisecond {
				t.Errorf("writes after client %d took %v: %v", i, took, err)
			}
			if i%4 != 3 {
				s.cleanup(c)
			}
		}
		eventually(t, "the members have no clients", func() bool {
			return !slices.ContainsFunc(nodes, func(n *simNode) bool { return n.Stats().Clients > 0 })
		})
		stop()
		calling.Wait()
		for _, c := range frozen {
			c.proc.Kill()
			c.thaw()
			s.cleanup(c)
		}
		time.Sleep(20 * time.Second)
		if nodes[0].members.View() != view {
			t.Error("the table has changed")
		}
		for _, n := range nodes {
			missing := members.Query(n.members, func(r *roster.Roster) int { return len(r.Missing(n.clock.Uptime())) })
			if st := n.Stats(); len(n.Members()) != 4 || len(st.Peers) != 3 || len(n.members.Gossip.Members()) != 3 || missing > 0 || st.Malformed > 0 || n.Ready() != nil {
				t.Errorf("%s: members %v, %d missing, %d malformed, ready: %v", n.Name(), n.Members(), missing, st.Malformed, n.Ready())
			}
		}
		for line := range strings.Lines(log.next()) {
			if !strings.Contains(line, "DEBUG") {
				t.Errorf("a member has logged: %s", line)
			}
		}
	})
}

// A client reads no old value and loses no entry, while every member that it first knew is replaced.
func TestSimClientOutlivesItsMembers(t *testing.T) {
	slow.Test(t)
	for _, fence := range []int{0, 3} {
		t.Run(fmt.Sprint("fence ", fence), func(t *testing.T) {
			eachSeed(t, 1, func(t *testing.T, seed uint64) {
				simulate(t, seed, sim.LAN(), func(s *simulation) {
					s.secret, s.change = testSecret, func(c *Config) { c.Fence = fence }
					first := s.cluster(4)
					s.fill(200)
					client := startClient(s, "worker", s.addrs()[:1])
					events, _ := client.Events()
					ctx, stop := context.WithCancel(context.Background())
					var calling sync.WaitGroup
					calling.Go(func() { randomCalls(ctx, s, client, 0, true) })
					calling.Go(func() { randomCalls(ctx, s, client, 1, true) })
					for i, old := range first {
						n := s.join(fmt.Sprint("new", i))
						if i == 0 {
							calling.Go(func() { randomCalls(ctx, s, n, 2, true) })
						}
						s.backedUp(1)
						if i%2 == 0 {
							s.leave(old)
						} else {
							s.crash(i == 3, old)
						}
						s.agreed()
						follows(s, client, s.all()...)
						if lost := s.lost(client, 200); lost > 0 {
							t.Errorf("without %s the client misses %d entries", old.Name(), lost)
						}
					}
					stop()
					calling.Wait()
					var told []string
					for len(events) > 0 {
						if e := <-events; e.Kind != MemberJoined {
							told = append(told, e.Name+" "+e.Kind.String())
						}
					}
					if want := []string{"n1 left", "n2 failed", "n3 left", "n4 failed"}; !slices.Equal(told, want) {
						t.Errorf("events %q, want %q", told, want)
					}
				})
			})
		})
	}
}

// Calls of a client wait for a failover as those of a member do. Its clear outlasts the member that it has asked.
func TestSimClientInFailover(t *testing.T) {
	for _, how := range []string{"killed", "silent"} {
		t.Run(how, func(t *testing.T) {
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				ctx, nodes := context.Background(), s.cluster(3)
				client := startClient(s, "worker", s.addrs())
				o := Options[[]byte]{}
				if how == "silent" {
					o.WriteTimeout = 15 * time.Second
				}
				cleared, _ := NewCache(client.Node, "keep", o)
				c, _ := NewCache(client.Node, "c", o)
				s.fill(50)
				victim := nodes[slices.IndexFunc(nodes, func(n *simNode) bool { return n.id == client.members.Coordinator().ID })]
				key := s.ownedBy(victim, "c", 1)[0]
				if err := c.Set(ctx, key, []byte("v")); err != nil {
					t.Fatal(err)
				}
				s.drop(victim)
				if how == "silent" {
					victim.host.Crash()
				} else {
					victim.proc.Kill()
				}
				s.cleanup(victim)
				var deleted error
				var calling sync.WaitGroup
				calling.Go(func() { deleted = c.Delete(ctx, key) })
				err := cleared.Clear(ctx)
				if calling.Wait(); err != nil || deleted != nil {
					t.Fatalf("Clear: %v; Delete: %v", err, deleted)
				}
				s.agreed()
				for _, n := range append(s.all(), client) {
					if _, err := n.c.Get(ctx, key); !isMiss(err) || s.lost(n, 50) != 50 {
						t.Errorf("%s still has values: %v", n.Name(), err)
					}
				}
			})
		})
	}
}

// A client's clear waits for a member that hangs with a near copy, and names it.
func TestSimClientsClearWaitsForAllMembers(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx, nodes := context.Background(), s.cluster(3)
		client := startClient(s, "worker", s.addrs())
		for _, n := range nodes[:2] {
			s.net.Split([]string{n.host.Name()}, []string{nodes[2].host.Name()}, sim.BlackHole)
		}
		nodes[2].freeze()
		defer nodes[2].thaw()
		time.Sleep(600 * time.Millisecond) // the others have answered since
		var calling sync.WaitGroup
		for _, call := range []func() error{func() error { return client.c.Clear(ctx) }, func() error { return client.c.InvalidateTags(ctx, "a") }} {
			calling.Go(func() {
				var partial *PartialError
				if err := call(); !errors.As(err, &partial) || !slices.Equal(partial.Members, []string{"n3"}) {
					t.Errorf("got %v, want that n3 has not confirmed", err)
				}
			})
		}
		calling.Wait()
	})
}

// A client is no part of a quorum. It gets nothing from members below their fence, and finds the larger side.
func TestSimClientAndTheFence(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.change = func(c *Config) { c.Fence = 2 }
		ctx, nodes := context.Background(), s.cluster(3)
		client := startClient(s, "worker", s.addrs()[:1])
		key := s.ownedBy(nodes[0], "c", 1)[0]
		if err := client.c.Set(ctx, key, []byte("old")); err != nil {
			t.Fatal(err)
		}
		s.net.Split([]string{nodes[0].host.Name(), client.host.Name()}, hostsOf(nodes[1:]), sim.BlackHole)
		eventually(t, "the larger side writes", func() bool { return nodes[1].c.Set(ctx, key, []byte("new")) == nil })
		eventually(t, "the smaller side is alone", func() bool { return len(client.Ring()) == 1 })
		v, err := client.c.Get(ctx, key)
		for _, err := range []error{err, client.c.Set(ctx, key, v), client.c.Clear(ctx), client.c.InvalidateTags(ctx, "a")} {
			if !errors.Is(err, ErrUnavailable) {
				t.Errorf("on the smaller side: %v", err)
			}
		}
		if err := client.Ready(); err == nil || !strings.Contains(err.Error(), "n1 is below its fence") {
			t.Errorf("Ready: %v", err)
		}
		s.net.Heal()
		s.net.Split(hostsOf(nodes[:1]), hostsOf(nodes[1:]), sim.BlackHole)
		follows(s, client, nodes[1:]...)
		if v, err := client.c.Get(ctx, key); string(v) != "new" {
			t.Errorf("on the larger side: %q, %v", v, err)
		}
	})
}

// When all members are gone, a client says so. It finds the next cluster, and brings it none of the old clears.
func TestSimClientFindsANewCluster(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx, old, next := context.Background(), s.cluster(2), s.host()
		client := startClient(s, "worker", []string{old[0].host.Addr(), next.Addr()})
		if err := client.keep.Clear(ctx); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the client knows of the clear", func() bool { return client.keep.Stats().Generation > 0 })
		s.crash(false, old...)
		eventually(t, "the client is not ready", func() bool { return client.Ready() != nil })
		if err := client.c.Set(ctx, "k", nil); !errors.Is(err, ErrUnavailable) {
			t.Errorf("without members: %v", err)
		}
		n := s.joinOn(next, "new")
		s.fill(20)
		follows(s, client, n)
		if lost := s.lost(client, 20) + s.lost(n, 20); lost > 0 || client.keep.Stats().Generation != 0 {
			t.Errorf("%d misses, generation %d", lost, client.keep.Stats().Generation)
		}
	})
}

// A Set that has waited across a clear is refused, also if the client was cut off and could not hear of the clear.
func TestSimClientsSetWaitsAcrossAClear(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		ctx, nodes := context.Background(), s.cluster(2)
		client := startClient(s, "worker", s.addrs())
		c, _ := NewCache(client.Node, "c", Options[[]byte]{KeepDeleted: time.Minute, WriteTimeout: time.Minute})
		s.net.Split([]string{client.host.Name()}, hostsOf(nodes), sim.BlackHole)
		time.Sleep(4 * time.Second) // its connections end
		result := make(chan error)
		go func() { result <- c.Set(ctx, "k", []byte("late")) }()
		time.Sleep(time.Second)
		if err := nodes[0].c.Clear(ctx); err != nil {
			t.Error(err)
		}
		time.Sleep(10 * time.Second)
		client.stall.stop() // it connects, and does not ask for the table yet
		s.net.Heal()
		time.Sleep(5 * time.Second)
		client.stall.resume()
		if err := <-result; !errors.Is(err, ErrMaybeDeleted) {
			t.Errorf("got %v", err)
		}
	})
}

// A client that cannot start says why, and soon.
func TestSimClientCannotStart(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.cluster(2)
		for _, c := range []struct {
			change func(*Config)
			want   string
			within time.Duration
		}{
			{func(c *Config) { c.Join = nil }, "needs Join", 0},
			{func(c *Config) { c.Join = []string{"a:b"} }, "not a port", 0},
			{func(c *Config) { c.Join = []string{s.host().Addr()} }, "connection refused", DefaultJoinWait + 100*time.Millisecond},
			{func(c *Config) { c.Join = []string{s.net.Host("far", "10.0.0.9").Addr()} }, "needs a secret", 100 * time.Millisecond},
			{func(c *Config) { c.Secret = testSecret }, "it has no secret", 100 * time.Millisecond},
			{func(c *Config) { c.Cluster = "other" }, "belongs to", 100 * time.Millisecond},
			{func(c *Config) { oldPeers(c, s.all()) }, "all members must be upgraded", time.Second},
		} {
			begin := time.Now()
			_, err := tryClient(s, s.host(), "worker", s.addrs(), c.change)
			if took := time.Since(begin); err == nil || !strings.Contains(err.Error(), c.want) || took > c.within {
				t.Errorf("after %v: %v, want %q", took, err, c.want)
			}
			if errors.Is(err, errors.ErrUnsupported) != strings.Contains(c.want, "upgraded") {
				t.Errorf("ErrUnsupported: %v", err)
			}
		}
	})
}

// oldPeers makes some members seem to speak protocol 5.0.
func oldPeers(c *Config, old []*simNode) {
	plain := c.dial
	asProtocol50(c)
	aged := c.dial
	c.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if slices.ContainsFunc(old, func(n *simNode) bool { return n.PeerAddr() == addr }) {
			return aged(ctx, network, addr)
		}
		return plain(ctx, network, addr)
	}
}

// One upgraded member is enough for a client.
func TestSimClientAmongOlderMembers(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(3)
		s.fill(50)
		client, err := tryClient(s, s.host(), "worker", s.addrs()[:1], func(c *Config) { oldPeers(c, nodes[:2]) })
		if err != nil {
			t.Fatal(err)
		}
		if lost := s.lost(client, 50); lost > 0 {
			t.Errorf("%d misses", lost)
		}
		if err := client.keep.Clear(context.Background()); err != nil || s.lost(nodes[0], 50) != 50 {
			t.Errorf("Clear: %v", err)
		}
	})
}
