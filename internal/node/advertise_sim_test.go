//go:build long

package node_test

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// misplaced is a simulated transport that advertises another address.
type misplaced struct {
	memberlist.Transport
	at netip.AddrPort
}

func (m misplaced) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return m.at.Addr().AsSlice(), int(m.at.Port()), nil
}

// advertising sets Advertise, which must have a gossip port, and the log.
func advertising(addr string, log *harness.NodeLog) func(*cluster.Config) {
	return func(c *cluster.Config) {
		c.Advertise, c.Logger = addr, log.Logger()
		at, _, _ := node.ParseAdvertise(addr)
		open := harness.Env(c).Transport
		harness.Env(c).Transport = func(bind string) (memberlist.Transport, error) {
			t, err := open(bind)
			return misplaced{t, at}, err
		}
	}
}

// blames waits until Ready says a text, and checks that the log says it once.
func blames(t *testing.T, n *harness.SimNode, log *harness.NodeLog, want string) {
	t.Helper()
	begin := time.Now()
	says(t, n, want)
	t.Logf("%s says so after %v", n.Name(), time.Since(begin))
	time.Sleep(20 * time.Second)
	says(t, n, want)
	if got := log.String(); strings.Count(got, `level=ERROR`) != 1 || !strings.Contains(got, "check Advertise") {
		t.Errorf("want one error that names Advertise:\n%s", got)
	}
}

const checkPeer = ": check Advertise, and that the port of Peer is open"

func TestSimUnreachableFirstNode(t *testing.T) {
	for name, addr := range map[string]string{"silent": "127.9.9.9:7946,7947", "wrong peer port": "127.1.0.2:7946,7947"} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				var log, otherLog harness.NodeLog
				bad := s.JoinWith(s.Host(), "bad", advertising(addr, &log))
				time.Sleep(time.Minute)
				says(t, bad, "") // nobody has tried
				good := s.StartOn(s.Host(), "good", s.Addrs(), func(c *cluster.Config) { c.Logger = otherLog.Logger() })
				s.Use(good)
				blames(t, bad, &log, "good cannot reach this node at "+bad.PeerAddr()+checkPeer)
				if got := otherLog.String(); strings.Count(got, `check its Advertise" member=bad`) != 1 || node.Of(good).Inside().Reach.AddressError() != nil {
					t.Errorf("the other node says %v, and logs:\n%s", node.Of(good).Inside().Reach.AddressError(), got)
				}
				s.Crash(false, good)
				time.Sleep(time.Minute)
				says(t, bad, "")
			})
		})
	}
}

// The cluster stays ready, and the error of Start names the setting.
func TestSimUnreachableJoiner(t *testing.T) {
	for name, addr := range map[string]string{"silent": "127.9.9.9:7946,7947", "wrong peer port": "127.1.0.5:7946,7947"} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				nodes := s.Cluster(3)
				stop := neverBlamed(s)
				defer stop()
				h := s.Host()
				cfg := s.Config("bad", h, h.Process(), s.Addrs())
				advertising(addr, new(harness.NodeLog))(&cfg)
				bad, err := cluster.Start(context.Background(), cfg)
				if err == nil {
					defer bad.Close()
					harness.Eventually(t, "it is not ready", func() bool { err = bad.Ready(); return err != nil })
				}
				if t.Log(err); !strings.Contains(err.Error(), checkPeer) {
					t.Errorf("it says %v", err)
				}
				for _, n := range nodes {
					says(t, n, "")
				}
			})
		})
	}
}

// Each of two nodes finds itself at the address that both advertise, as with docker0.
func TestSimSameAddress(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const shared = "127.17.0.1"
		var logs [2]harness.NodeLog
		for i, name := range []string{"a", "b"} {
			h := s.Host()
			s.Use(s.StartOn(h, name, s.Addrs(), func(c *cluster.Config) {
				advertising(shared+":7946,7947", &logs[i])(c)
				dial := harness.Env(c).Dial
				c.Peer = h.Addr() + ":7947"
				harness.Env(c).Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
					return dial(ctx, network, strings.Replace(addr, shared, h.Addr(), 1))
				}
			}))
		}
		nodes := s.All()
		harness.WaitActive(t, nodes[0].Node, nodes[1].Node)
		for i, other := range []string{"b", "a"} {
			blames(t, nodes[i], &logs[i], "this node and "+other+" both advertise 127.17.0.1:7947, so that one cannot reach this one: check Advertise")
		}
	})
}

func TestSimUnreachableGossipPort(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Cluster(2)
		var log harness.NodeLog
		h := s.Host()
		bad := s.JoinWith(h, "bad", advertising(h.Addr()+":17946", &log))
		blames(t, bad, &log, "no member reaches this node's gossip at "+h.Addr()+":17946: check Advertise, and that the port of Bind is open")
	})
}

// neverBlamed fails the test if a node doubts its address before stop is called.
func neverBlamed(s *harness.Simulation) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // ended by stop
		defer close(done)
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			for _, n := range s.All() {
				if err := node.Of(n).Inside().Reach.AddressError(); err != nil {
					s.T.Errorf("%s: a false alarm: %v", n.Name(), err)
					return
				}
			}
		}
	}()
	return func() { cancel(); <-done }
}

// Each fault begins while a node starts, when it has no proof of its address yet.
func TestSimNoFalseAlarmOfAddresses(t *testing.T) {
	faults := map[string]func(s *harness.Simulation, fresh *harness.SimNode, others []*harness.SimNode) (end func()){
		"partition": func(s *harness.Simulation, fresh *harness.SimNode, _ []*harness.SimNode) func() {
			s.Isolate(fresh)
			return s.Net.Heal
		},
		"one-way partition": func(s *harness.Simulation, fresh *harness.SimNode, others []*harness.SimNode) func() {
			for _, o := range others {
				s.Net.Cut(o.Host.Name(), fresh.Host.Name(), simnet.BlackHole)
			}
			return s.Net.Heal
		},
		"relay": func(s *harness.Simulation, fresh *harness.SimNode, others []*harness.SimNode) func() {
			s.Net.Split([]string{fresh.Host.Name()}, harness.HostsOf(others[1:2]), simnet.BlackHole)
			return s.Net.Heal
		},
		"it pauses": func(_ *harness.Simulation, fresh *harness.SimNode, _ []*harness.SimNode) func() {
			fresh.Freeze()
			return fresh.Thaw
		},
		"its seed pauses": func(_ *harness.Simulation, _ *harness.SimNode, others []*harness.SimNode) func() {
			others[0].Freeze()
			return others[0].Thaw
		},
		"rolling restart": func(s *harness.Simulation, fresh *harness.SimNode, others []*harness.SimNode) func() {
			harness.WaitActive(s.T, fresh.Node)
			for _, o := range others {
				s.Leave(o)
				s.JoinOn(o.Host, o.Name())
			}
			return func() {}
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			for _, after := range []time.Duration{0, 2 * time.Millisecond} {
				harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
					var log harness.NodeLog
					s.Change = func(c *cluster.Config) { c.Logger = log.Logger() }
					others := s.Cluster(2)
					defer neverBlamed(s)()
					fresh := s.StartOn(s.Host(), "fresh", s.Addrs()[:1], nil)
					s.Use(fresh)
					time.Sleep(after)
					end := fault(s, fresh, others)
					time.Sleep(25 * time.Second)
					end()
					time.Sleep(25 * time.Second)
					if got := log.String(); strings.Contains(got, "Advertise") {
						t.Errorf("a false alarm:\n%s", got)
					}
				})
			}
		})
	}
}

// A cluster has addresses that work only on its own host. A node on another host reaches its gossip.
// The cluster stays ready while that node only tries to join, but not when that one serves apart.
func TestSimReachedOnlyBySome(t *testing.T) {
	for name, servesApart := range map[string]bool{"joining": false, "serving": true} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				nodes := s.Cluster(2)
				h := s.Host()
				far := s.StartOn(h, "far", s.Addrs(), func(c *cluster.Config) {
					dial := harness.Env(c).Dial
					c.Peer = h.Addr() + ":7947"
					harness.Env(c).Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
						if servesApart { // it finds itself there, so the members seem to be gone
							return dial(ctx, network, c.Peer)
						}
						return dial(ctx, network, "127.9.9.9:7947")
					}
				})
				s.Use(far)
				if !servesApart {
					defer neverBlamed(s)()
					time.Sleep(time.Minute)
					return
				}
				for _, n := range nodes {
					says(t, n, "far cannot reach this node at "+n.PeerAddr()+checkPeer)
				}
			})
		})
	}
}
