package cluster

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/tests/tools/sim"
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
func advertising(addr string, log *nodeLog) func(*Config) {
	return func(c *Config) {
		c.Advertise, c.Logger = addr, log.logger()
		at, _ := parseAdvertise(addr)
		open := c.transport
		c.transport = func(bind string) (memberlist.Transport, error) {
			t, err := open(bind)
			return misplaced{t, at.gossip}, err
		}
	}
}

// blames waits until Ready says a text, and checks that the log says it once.
func blames(t *testing.T, n *simNode, log *nodeLog, want string) {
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
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				var log, otherLog nodeLog
				bad := s.joinWith(s.host(), "bad", advertising(addr, &log))
				time.Sleep(time.Minute)
				says(t, bad, "") // nobody has tried
				good := s.startOn(s.host(), "good", s.addrs(), func(c *Config) { c.Logger = otherLog.logger() })
				s.use(good)
				blames(t, bad, &log, "good cannot reach this node at "+bad.PeerAddr()+checkPeer)
				if got := otherLog.String(); strings.Count(got, `check its Advertise" member=bad`) != 1 || good.members.AddressError() != nil {
					t.Errorf("the other node says %v, and logs:\n%s", good.members.AddressError(), got)
				}
				s.crash(false, good)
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
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				nodes := s.cluster(3)
				stop := neverBlamed(s)
				defer stop()
				h := s.host()
				cfg := s.config("bad", h, h.Process(), s.addrs())
				advertising(addr, new(nodeLog))(&cfg)
				bad, err := Start(context.Background(), cfg)
				if err == nil {
					defer bad.Close()
					eventually(t, "it is not ready", func() bool { err = bad.Ready(); return err != nil })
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
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		const shared = "127.17.0.1"
		var logs [2]nodeLog
		for i, name := range []string{"a", "b"} {
			h := s.host()
			s.use(s.startOn(h, name, s.addrs(), func(c *Config) {
				advertising(shared+":7946,7947", &logs[i])(c)
				dial := c.dial
				c.Peer = h.Addr() + ":7947"
				c.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
					return dial(ctx, network, strings.Replace(addr, shared, h.Addr(), 1))
				}
			}))
		}
		nodes := s.all()
		waitActive(t, nodes[0].Node, nodes[1].Node)
		for i, other := range []string{"b", "a"} {
			blames(t, nodes[i], &logs[i], "this node and "+other+" both advertise 127.17.0.1:7947, so that one cannot reach this one: check Advertise")
		}
	})
}

func TestSimUnreachableGossipPort(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.cluster(2)
		var log nodeLog
		h := s.host()
		bad := s.joinWith(h, "bad", advertising(h.Addr()+":17946", &log))
		blames(t, bad, &log, "no member reaches this node's gossip at "+h.Addr()+":17946: check Advertise, and that the port of Bind is open")
	})
}

// neverBlamed fails the test if a node doubts its address before stop is called.
func neverBlamed(s *simulation) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // ended by stop
		defer close(done)
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			for _, n := range s.all() {
				if err := n.members.AddressError(); err != nil {
					s.t.Errorf("%s: a false alarm: %v", n.Name(), err)
					return
				}
			}
		}
	}()
	return func() { cancel(); <-done }
}

// Each fault begins while a node starts, when it has no proof of its address yet.
func TestSimNoFalseAlarmOfAddresses(t *testing.T) {
	faults := map[string]func(s *simulation, fresh *simNode, others []*simNode) (end func()){
		"partition": func(s *simulation, fresh *simNode, _ []*simNode) func() {
			s.isolate(fresh)
			return s.net.Heal
		},
		"one-way partition": func(s *simulation, fresh *simNode, others []*simNode) func() {
			for _, o := range others {
				s.net.Cut(o.host.Name(), fresh.host.Name(), sim.BlackHole)
			}
			return s.net.Heal
		},
		"relay": func(s *simulation, fresh *simNode, others []*simNode) func() {
			s.net.Split([]string{fresh.host.Name()}, hostsOf(others[1:2]), sim.BlackHole)
			return s.net.Heal
		},
		"it pauses": func(_ *simulation, fresh *simNode, _ []*simNode) func() {
			fresh.freeze()
			return fresh.thaw
		},
		"its seed pauses": func(_ *simulation, _ *simNode, others []*simNode) func() {
			others[0].freeze()
			return others[0].thaw
		},
		"rolling restart": func(s *simulation, fresh *simNode, others []*simNode) func() {
			waitActive(s.t, fresh.Node)
			for _, o := range others {
				s.leave(o)
				s.joinOn(o.host, o.Name())
			}
			return func() {}
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			for _, after := range []time.Duration{0, 2 * time.Millisecond} {
				simulate(t, 1, sim.LAN(), func(s *simulation) {
					var log nodeLog
					s.change = func(c *Config) { c.Logger = log.logger() }
					others := s.cluster(2)
					defer neverBlamed(s)()
					fresh := s.startOn(s.host(), "fresh", s.addrs()[:1], nil)
					s.use(fresh)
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
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				nodes := s.cluster(2)
				h := s.host()
				far := s.startOn(h, "far", s.addrs(), func(c *Config) {
					dial := c.dial
					c.Peer = h.Addr() + ":7947"
					c.dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
						if servesApart { // it finds itself there, so the members seem to be gone
							return dial(ctx, network, c.Peer)
						}
						return dial(ctx, network, "127.9.9.9:7947")
					}
				})
				s.use(far)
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
