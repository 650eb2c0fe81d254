//go:build long

package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

type discoverFunc = func(ctx context.Context, self string) ([]string, error)

// registry is a table in which members note their addresses.
type registry struct {
	mu   sync.Mutex // guards rows
	rows []string
}

func (r *registry) discover(_ context.Context, self string) ([]string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if self != "" && !slices.Contains(r.rows, self) {
		r.rows = append(r.rows, self)
	}
	return slices.Clone(r.rows), nil
}

// startDiscovering starts a member or a client on a new host. The caller closes it.
func startDiscovering(s *harness.Simulation, client bool, discover discoverFunc, join ...string) (*cluster.Node, error) {
	h := s.Host()
	cfg := s.Config(h.Name(), h, h.Process(), join)
	cfg.Client, cfg.Discover = client, discover
	return cluster.Start(context.Background(), cfg)
}

// The table has the rows of 20 machines that are gone, and answer nothing.
func TestSimColdStartThroughDiscover(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		table := new(registry)
		for range 20 {
			gone := s.Host()
			gone.Crash()
			table.rows = append(table.rows, gone.Addr()+harness.SimPort)
		}
		var nodes []*harness.SimNode
		for i := range 5 {
			n := s.StartOn(s.Host(), fmt.Sprint("n", i), nil, func(c *cluster.Config) { c.Discover = table.discover })
			s.Use(n)
			nodes = append(nodes, n)
		}
		for _, n := range nodes {
			harness.WaitActive(s.T, n.Node)
			if got := len(n.Members()); got != 5 {
				s.Errorf("%s serves with %d members", n.Name(), got)
			}
		}
		s.T.Logf("all serve after %v", time.Since(s.Start))
		s.Agreed()
	})
}

func TestSimNoStartAloneWhileDiscoverFails(t *testing.T) {
	for want, broken := range map[string]func(ctx context.Context, over <-chan struct{}) error{
		"Discover: the database is down": func(context.Context, <-chan struct{}) error { return errors.New("the database is down") },
		"Discover panicked":              func(context.Context, <-chan struct{}) error { panic("a secret") },
		"within 5s": func(ctx context.Context, _ <-chan struct{}) error {
			<-ctx.Done()
			return ctx.Err()
		},
		"has not returned": func(_ context.Context, over <-chan struct{}) error {
			<-over
			return nil
		},
	} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			over := make(chan struct{})
			defer close(over)
			for _, client := range []bool{false, true} {
				var running atomic.Int32
				n, err := startDiscovering(s, client, func(ctx context.Context, _ string) ([]string, error) {
					if running.Add(1) > 1 {
						s.Errorf("%s: two calls overlap", want)
					}
					defer running.Add(-1)
					return nil, broken(ctx, over)
				})
				if err == nil {
					_ = n.Close()
				}
				if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "a secret") {
					s.Errorf("client %v: the error is %v, want %q", client, err, want)
				}
			}
		})
	}
}

func TestSimStartWithDiscover(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), startsWithDiscover) }

func startsWithDiscover(s *harness.Simulation) {
	member := s.Cluster(1)[0]
	recovers := time.Now().Add(8 * time.Second)
	for _, c := range []struct {
		name     string
		discover discoverFunc
		join     []string
		members  int
	}{
		{"it fails at first", func(context.Context, string) ([]string, error) {
			if time.Now().Before(recovers) {
				return nil, errors.New("the database is down")
			}
			return []string{member.GossipAddr()}, nil
		}, nil, 2},
		{"it hangs, but Join leads to a member", func(ctx context.Context, _ string) ([]string, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}, s.Addrs(), 2},
		{"it finds nobody", func(context.Context, string) ([]string, error) { return nil, nil }, nil, 1},
		{"it finds only this node", new(registry).discover, nil, 1},
	} {
		n, err := startDiscovering(s, false, c.discover, c.join...)
		if err != nil {
			s.T.Fatalf("%s: %v", c.name, err)
		}
		if got := n.Stats().Members; got != c.members {
			s.Errorf("%s: %d members, want %d", c.name, got, c.members)
		}
		if err := errors.Join(n.Leave(context.Background()), n.Close()); err != nil {
			s.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestSimDiscoverUnitesClustersLater(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		first, table := s.Cluster(1)[0], new(registry)
		second := s.StartOn(s.Host(), "second", nil, func(c *cluster.Config) { c.Discover = table.discover })
		s.Use(second)
		time.Sleep(time.Minute)
		_, _ = table.discover(context.Background(), first.GossipAddr())
		time.Sleep(15 * time.Second)
		s.Agreed()
	})
}

func TestSimClientFindsNewMembersThroughDiscover(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		table := new(registry)
		if _, err := startDiscovering(s, true, table.discover); !strings.Contains(fmt.Sprint(err), "Discover") || time.Since(s.Start) > 3*time.Second {
			s.Errorf("without members: %v after %v", err, time.Since(s.Start))
		}
		register := func(c *cluster.Config) { c.Discover = table.discover }
		old := s.JoinWith(s.Host(), "old", register)
		client, err := startDiscovering(s, true, table.discover)
		if err != nil {
			s.T.Fatal(err)
		}
		defer client.Close()
		s.Crash(true, old)
		next := s.JoinWith(s.Host(), "next", register)
		if err := next.Keep.Set(context.Background(), "k", []byte("v")); err != nil {
			s.T.Fatal(err)
		}
		keep := harness.OpenBytes(s.T, client, "keep")
		harness.Eventually(s.T, "the client reads from the new member", func() bool {
			v, _ := keep.Get(context.Background(), "k")
			return string(v) == "v"
		})
		if len(table.rows) != 2 {
			s.Errorf("the client has told an address: %q", table.rows)
		}
	})
}
