//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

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
				harness.Simulate(t, 44, simnet.LAN(), func(s *harness.Simulation) {
					first := s.Join("first")
					s.Fill(50)
					dns := harness.Names{Fail: fail}
					if recovers {
						time.AfterFunc(10*time.Second, func() { dns.Set(netip.MustParseAddr(first.Host.Addr())) })
					}
					h := s.Host()
					cfg := s.Config("second", h, h.Process(), []string{"cache.test" + harness.SimPort})
					harness.Env(&cfg).Resolver = &dns
					second, err := cluster.Start(context.Background(), cfg)
					if err == nil {
						s.Use(s.SimNode(second, h))
					}
					took := time.Since(s.Start)
					t.Logf("after %v: %v", took, err)
					switch {
					case took > node.StartFor+time.Second:
						t.Errorf("took %v", took)
					case recovers && err != nil:
						t.Error(err)
					case recovers:
						s.Agreed()
						s.NoneLost(50)
					case err == nil || !strings.Contains(err.Error(), "lookup cache.test: "):
						t.Errorf("error %v, want one that names cache.test", err)
					}
				})
			})
		}
	}
}

// Start does not begin a cluster if there may be one already. It joins when the seeds answer
// again, or ends with an error that names them.
func TestSimStartBesideSilentSeeds(t *testing.T) {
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
		"for 30 s at most":          {atMost: node.StartFor, says: "did not answer in time"},
		"it answers later":          {thawed: 10 * time.Second, atMost: 25 * time.Second},
		"its peer port is closed":   {closed: true, atMost: node.StartFor, says: "it answered, but has not let this node in yet; first refuses connections at 127."},
		"its peer port is the seed": {peer: true, atMost: node.StartFor, says: "is this the gossip port, Bind?"},
		"it has another secret":     {refuses: true, atMost: cluster.DefaultJoinWait + time.Second, says: "it has another"},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 43, simnet.LAN(), func(s *harness.Simulation) {
				s.Secret = harness.TestSecret
				first := s.Join("first")
				s.Fill(50)
				h := s.Host()
				seeds := s.Addrs()
				if c.peer {
					seeds = []string{first.PeerAddr()}
				}
				cfg := s.Config("second", h, h.Process(), seeds)
				switch {
				case c.peer:
				case c.refuses:
					cfg.Secret = testsecret.New()
				case c.closed:
					harness.Env(&cfg).Dial = func(context.Context, string, string) (net.Conn, error) {
						return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
					}
				default:
					first.Proc.Freeze()
				}
				if c.thawed > 0 {
					time.AfterFunc(c.thawed, first.Proc.Thaw)
				}
				var log harness.NodeLog
				cfg.Logger = log.Logger()
				ctx := context.Background()
				if c.within > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, c.within)
					defer cancel()
				}
				begun := time.Now()
				second, err := cluster.Start(ctx, cfg)
				took := time.Since(begun)
				t.Logf("after %v: %v", took, err)
				silent := !c.closed && !c.refuses
				if got := log.Next(); silent && strings.Count(got, `msg="cluster: not joined yet, still trying: `+seeds[0]) != 1 {
					t.Errorf("it does not say while it tries what is wrong:\n%s", got)
				}
				if took > c.atMost {
					t.Errorf("took %v", took)
				}
				if c.says == "" {
					if err != nil {
						t.Fatal(err)
					}
					s.Use(s.SimNode(second, h))
					s.Agreed()
					s.NoneLost(50)
					return
				}
				if err == nil {
					_ = second.Close()
				}
				if err == nil || !strings.Contains(err.Error(), seeds[0]) || !strings.Contains(err.Error(), c.says) {
					t.Errorf("error %v", err)
				}
				if !c.refuses {
					first.Proc.Thaw()
				}
			})
		})
	}
}
