//go:build long

package coherence

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

type opener func(*harness.SimNode) error

func openLocalRows(n *harness.SimNode) error {
	_, err := local.New(n.Node, "rows", local.Options[string, int]{Size: 10})
	return err
}

func openSharedRows(n *harness.SimNode) error {
	_, err := cluster.NewLoadingCache(n.Node, "rows", cluster.Options[int]{})
	return err
}

func wantOpen(s *harness.Simulation, err error) {
	if err != nil {
		s.Errorf("the cache does not open: %v", err)
	}
}

func wantNewName(s *harness.Simulation, err error) {
	if err == nil || !strings.Contains(err.Error(), `cache "rows" needs a new name`) {
		s.Errorf("got %v, want a demand for a new name", err)
	}
}

func TestSimNameHasOneKindOfCache(t *testing.T) {
	for name, kinds := range map[string]struct{ old, next opener }{
		"local becomes shared": {openLocalRows, openSharedRows},
		"shared becomes local": {openSharedRows, openLocalRows},
	} {
		play := func(story string, tell func(s *harness.Simulation, a, b, c *harness.SimNode)) {
			t.Run(name+"/"+story, func(t *testing.T) {
				harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
					nodes := s.Cluster(3)
					tell(s, nodes[0], nodes[1], nodes[2])
				})
			})
		}
		play("the later replica fails, and leaves no claim", func(s *harness.Simulation, a, b, c *harness.SimNode) {
			wantOpen(s, kinds.old(a))
			wantNewName(s, kinds.next(b))
			wantNewName(s, kinds.next(s.StartClient("client", s.Addrs())))
			wantOpen(s, kinds.old(c))
			wantOpen(s, kinds.old(b))
		})
		play("both at once", func(s *harness.Simulation, a, b, _ *harness.SimNode) {
			first := make(chan error)
			go func() { first <- kinds.old(a) }()
			if second := kinds.next(b); <-first == nil && second == nil {
				s.Errorf("both kinds have opened")
			}
		})
		play("a hung replica stops nobody", func(s *harness.Simulation, a, b, _ *harness.SimNode) {
			s.Isolate(a)
			began := time.Now()
			wantOpen(s, kinds.old(b))
			if took := time.Since(began); took > 3*time.Second {
				s.Errorf("opening took %v, want at most a failover", took)
			}
		})
	}
}

func TestSimEntriesAloneKeepNoName(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		rows, err := cluster.NewCache(nodes[0].Node, "rows", cluster.Options[int]{})
		wantOpen(s, err)
		if err := rows.Set(context.Background(), "k", 1); err != nil {
			s.Errorf("Set: %v", err)
		}
		s.Leave(nodes[0])
		wantOpen(s, openLocalRows(nodes[1]))
	})
}
