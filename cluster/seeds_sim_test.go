package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// names is a resolver that knows one name from some time on.
type names struct {
	mu   sync.Mutex // guards addr and fail
	addr []netip.Addr
	fail error // what every look-up ends with, if not nil
}

func (n *names) set(a netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addr, n.fail = []netip.Addr{a}, nil
}

func (n *names) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.fail != nil {
		return nil, n.fail
	}
	if n.addr == nil {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return n.addr, nil
}

// A node starts alone and serves if none of its seeds runs, and joins them when they come up. A
// node whose seed is a name that does not exist yet does the same.
func TestSimSeedsDown(t *testing.T) {
	needLong(t)
	for _, name := range []bool{false, true} {
		for _, later := range []time.Duration{10 * time.Second, 5 * time.Minute} {
			simulate(t, 42, sim.LAN(), func(s *simulation) {
				ctx := context.Background()
				var dns names
				down := s.host()
				seeds := []string{down.Addr() + simPort}
				if name {
					seeds = []string{"cache.test" + simPort}
				}
				first := s.startOn(s.host(), "first", seeds, func(c *Config) { c.resolver = &dns })
				s.use(first)
				waitActive(t, first.Node)
				alone := time.Since(s.start)
				if alone > 2*DefaultJoinWait+time.Second {
					t.Errorf("it served after %v", alone)
				}
				s.fill(50)
				time.Sleep(later)
				// The second node does not know the first one, so it starts alone too.
				second := s.startOn(down, "second", nil, nil)
				s.use(second)
				waitActive(t, second.Node)
				if err := second.keep.Set(ctx, "its own", []byte("v")); err != nil {
					t.Error(err)
				}
				dns.set(netip.MustParseAddr(down.Addr()))
				up := time.Now()
				s.agreed()
				took := time.Since(up)
				if took > 30*time.Second {
					t.Errorf("they were one cluster after %v", took)
				}
				s.noneLost(50)
				for _, n := range s.all() {
					if v, err := n.keep.Get(ctx, "its own"); err != nil || string(v) != "v" {
						t.Errorf("%s: %q, %v", n.Name(), v, err)
					}
				}
				t.Logf("a name: %v; alone after %v; one cluster %v after the seed was up", name, alone, took)
			})
		}
	}
}

// A look-up that fails does not show that nobody is there: the node joins once the name
// resolves, or Start ends with an error that names it.
func TestSimNameServerFails(t *testing.T) {
	for name, fail := range map[string]error{
		"no answer":   &net.DNSError{Err: "i/o timeout", Name: "cache.test", IsTimeout: true},
		"SERVFAIL":    &net.DNSError{Err: "server misbehaving", Name: "cache.test", IsTemporary: true},
		"other error": errors.New("lookup cache.test: no route to host"),
	} {
		for _, recovers := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", recovers: ", recovers), func(t *testing.T) {
				simulate(t, 44, sim.LAN(), func(s *simulation) {
					first := s.join("first")
					s.fill(50)
					dns := names{fail: fail}
					if recovers {
						time.AfterFunc(10*time.Second, func() { dns.set(netip.MustParseAddr(first.host.Addr())) })
					}
					h := s.host()
					cfg := s.config("second", h, h.Process(), []string{"cache.test" + simPort})
					cfg.resolver = &dns
					second, err := Start(context.Background(), cfg)
					if err == nil {
						s.use(s.simNode(second, h))
					}
					took := time.Since(s.start)
					t.Logf("after %v: %v", took, err)
					switch {
					case took > startFor+time.Second:
						t.Errorf("took %v", took)
					case recovers && err != nil:
						t.Error(err)
					case recovers:
						s.agreed()
						s.noneLost(50)
					case err == nil || !strings.Contains(err.Error(), "lookup cache.test: "):
						t.Errorf("error %v, want one that names cache.test", err)
					}
				})
			})
		}
	}
}

// A node on loopback does not start beside a seed on another host, and says at once what
// to do, even if another seed would let it in.
func TestSimLoopbackWithSeedElsewhere(t *testing.T) {
	for _, entry := range []string{"10.1.2.3", "cache.test"} {
		simulate(t, 45, sim.LAN(), func(s *simulation) {
			first := s.join("first")
			h := s.host()
			cfg := s.config("second", h, h.Process(), append(s.addrs(), entry))
			cfg.resolver = new(names)
			cfg.resolver.(*names).set(netip.MustParseAddr("10.1.2.3"))
			begun := time.Now()
			second, err := Start(context.Background(), cfg)
			if err == nil {
				_ = second.Close()
			}
			if took := time.Since(begun); took > 100*time.Millisecond {
				t.Errorf("it took %v", took)
			}
			t.Log(err)
			if err == nil || !strings.Contains(err.Error(), entry) || !strings.Contains(err.Error(), "set Bind") {
				t.Errorf("error %v", err)
			}
			if got := first.Members(); len(got) != 1 {
				t.Errorf("the first node has heard of it: %v", got)
			}
		})
	}
}

// Start does not begin a cluster if there may be one already. It joins when the seeds answer
// again, or ends with an error that names them.
func TestSimStartBesideSilentSeeds(t *testing.T) {
	needLong(t)
	for name, c := range map[string]struct {
		closed  bool          // its port for other nodes refuses connections
		peer    bool          // Join names that port
		within  time.Duration // zero: no deadline
		thawed  time.Duration // zero: never
		refuses bool
		atMost  time.Duration
		says    string
	}{
		"until the context ends":    {within: 8 * time.Second, atMost: 8 * time.Second, says: "did not answer in time"},
		"for 30 s at most":          {atMost: startFor, says: "did not answer in time"},
		"it answers later":          {thawed: 10 * time.Second, atMost: 25 * time.Second},
		"its peer port is closed":   {closed: true, atMost: startFor, says: "it answered, but has not let this node in yet; first refuses connections at 127."},
		"its peer port is the seed": {peer: true, atMost: startFor, says: "is this the gossip port, Bind?"},
		"it has another secret":     {refuses: true, atMost: DefaultJoinWait + time.Second, says: "it has another"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 43, sim.LAN(), func(s *simulation) {
				s.secret = testSecret
				first := s.join("first")
				s.fill(50)
				h := s.host()
				seeds := s.addrs()
				if c.peer {
					seeds = []string{first.PeerAddr()}
				}
				cfg := s.config("second", h, h.Process(), seeds)
				switch {
				case c.peer:
				case c.refuses:
					cfg.Secret = wire.NewSecret()
				case c.closed:
					cfg.dial = func(context.Context, string, string) (net.Conn, error) {
						return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
					}
				default:
					first.proc.Freeze()
				}
				if c.thawed > 0 {
					time.AfterFunc(c.thawed, first.proc.Thaw)
				}
				var log nodeLog
				cfg.Logger = log.logger()
				ctx := context.Background()
				if c.within > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.within)
					defer cancel()
				}
				begun := time.Now()
				second, err := Start(ctx, cfg)
				took := time.Since(begun)
				t.Logf("after %v: %v", took, err)
				silent := !c.closed && !c.refuses
				if got := log.next(); silent && strings.Count(got, `msg="cluster: not joined yet, still trying: `+seeds[0]) != 1 {
					t.Errorf("it does not say while it tries what is wrong:\n%s", got)
				}
				if took > c.atMost {
					t.Errorf("took %v", took)
				}
				if c.says == "" {
					if err != nil {
						t.Fatal(err)
					}
					s.use(s.simNode(second, h))
					s.agreed()
					s.noneLost(50)
					return
				}
				if err == nil {
					_ = second.Close()
				}
				if err == nil || !strings.Contains(err.Error(), seeds[0]) || !strings.Contains(err.Error(), c.says) {
					t.Errorf("error %v", err)
				}
				if !c.refuses {
					first.proc.Thaw()
				}
			})
		})
	}
}

// detour leads dials to a seed back to the node itself, as a load balancer may.
type detour struct {
	memberlist.Transport
	seed, own string
	on        *atomic.Bool
}

func (d *detour) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == d.seed && d.on.Load() {
		addr = d.own
	}
	return d.Transport.DialTimeout(addr, timeout)
}

// A node's only seed leads back to the node itself for three hours. Meanwhile a cluster runs behind it.
// That one was never found. So both know what the other has deleted when they meet.
func TestSimSeedLeadsBack(t *testing.T) {
	slow.Test(t)
	simulate(t, 42, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		here, there := s.host(), s.host()
		s.secret = testSecret
		s.net.Split([]string{here.Name()}, []string{there.Name()}, sim.BlackHole)
		b := s.startOn(there, "b", nil, nil)
		s.use(b)
		waitActive(t, b.Node)
		var on atomic.Bool
		on.Store(true)
		a := s.startOn(here, "a", []string{there.Addr() + simPort}, func(c *Config) {
			next := c.transport
			c.transport = func(bind string) (memberlist.Transport, error) {
				tr, err := next(bind)
				return &detour{tr, there.Addr() + simPort, here.Addr() + simPort, &on}, err
			}
		})
		s.use(a)
		waitActive(t, a.Node)
		if err := b.keep.Set(ctx, "price", []byte("old")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if err := a.keep.Set(ctx, "price", []byte("new"), Tags("product")); err != nil {
			t.Fatal(err)
		}
		if err := a.keep.InvalidateTags(ctx, "product"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Hour)
		on.Store(false)
		s.net.Heal()
		s.agreed()
		for _, n := range s.all() {
			if v, err := n.keep.Get(ctx, "price"); !errors.Is(err, ErrNotFound) {
				t.Errorf("%s: %q, %v", n.Name(), v, err)
			}
		}
	})
}
