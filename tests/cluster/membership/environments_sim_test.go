//go:build long

package membership

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const refusalLine = "shares no history with this cluster"

// startWith starts a node with this Join, and waits until it serves.
func startWith(s *harness.Simulation, h *simnet.Host, name string, change func(*cluster.Config), join ...*simnet.Host) *harness.SimNode {
	s.T.Helper()
	var addrs []string
	for _, seed := range join {
		addrs = append(addrs, seed.Addr()+harness.SimPort)
	}
	n := s.StartOn(h, name, addrs, change)
	s.Use(n)
	harness.WaitActive(s.T, n.Node)
	return n
}

// star starts a first node without Join, and others whose Join names only that one.
func star(s *harness.Simulation, prefix string, count int, change func(*cluster.Config)) []*harness.SimNode {
	s.T.Helper()
	nodes := []*harness.SimNode{startWith(s, s.Host(), prefix+"0", change)}
	for i := 1; i < count; i++ {
		nodes = append(nodes, startWith(s, s.Host(), fmt.Sprint(prefix, i), change, nodes[0].Host))
	}
	harness.WaitAgreed(s.T, harness.OnlyNodes(nodes)...)
	return nodes
}

// Two environments have one secret and no name. A node of one gets the address of the other's crashed node.
func TestSimEnvironmentsStayApart(t *testing.T) {
	for name, c := range map[string]struct {
		after time.Duration
		alone bool // its seed is down
	}{
		"before gossip notices the crash": {},
		"while gossip tells the dead":     {after: 6 * time.Second},
		"later":                           {after: 40 * time.Second},
		"alone":                           {after: 6 * time.Second, alone: true},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 11, simnet.LAN(), func(s *harness.Simulation) { addressPasses(s, c.after, c.alone) })
		})
	}
}

func addressPasses(s *harness.Simulation, after time.Duration, alone bool) {
	s.Secret = harness.TestSecret
	var log harness.NodeLog
	ctx, production := context.Background(), star(s, "production", 3, harness.LogTo(&log))
	staging, seed := []*harness.SimNode{}, s.Host()
	if !alone {
		staging = append(staging, startWith(s, seed, "staging0", nil))
	}
	s.Crash(false, production[2])
	time.Sleep(after)
	heir := s.StartOn(production[2].Host, "staging1", []string{seed.Addr() + harness.SimPort}, nil)
	s.Use(heir)
	// A join gives production news to spread, also to that address.
	production[2] = startWith(s, s.Host(), "production3", nil, production[0].Host)
	harness.WaitActive(s.T, heir.Node)
	if err := heir.Keep.Set(ctx, "price", []byte("staging")); err != nil {
		s.T.Fatal(err)
	}
	time.Sleep(35 * time.Second)
	for _, n := range production {
		if v, err := n.Keep.Get(ctx, "price"); !errors.Is(err, cluster.ErrNotFound) {
			s.Errorf("%s reads %q, %v", n.Name(), v, err)
			return
		}
	}
	harness.WaitAgreed(s.T, harness.OnlyNodes(production)...)
	harness.WaitAgreed(s.T, harness.OnlyNodes(append(staging, heir))...)
	if log.Count("level=WARN", refusalLine, heir.GossipAddr()) != 2 {
		s.Errorf("want one warning from each node that knew the lost member:\n%s", &log)
	}
}

// A client that has lost all members asks at their addresses, and must not follow the other environment.
func TestSimClientStaysInItsEnvironment(t *testing.T) {
	harness.Simulate(t, 12, simnet.LAN(), func(s *harness.Simulation) {
		ctx, production, staging := context.Background(), star(s, "production", 2, nil), star(s, "staging", 1, nil)
		client := startWith(s, s.Host(), "client", func(c *cluster.Config) { c.Client = true }, production[0].Host)
		if err := staging[0].Keep.Set(ctx, "price", []byte("staging")); err != nil {
			s.T.Fatal(err)
		}
		s.Crash(false, production...)
		startWith(s, production[1].Host, "staging1", nil, staging[0].Host)
		time.Sleep(5 * time.Second)
		if v, err := client.Keep.Get(ctx, "price"); !errors.Is(err, cluster.ErrUnavailable) {
			s.Errorf("the client reads %q, %v", v, err)
		}
	})
}

// In each case no Join leads from one side to the other, so only the address of a lost member brings them together.
func TestSimOwnNodesAtLostAddresses(t *testing.T) {
	named := func(c *cluster.Config) { c.Cluster = "shop" }
	for name, happen := range map[string]func(*harness.Simulation){
		"the first node is restarted without Join": func(s *harness.Simulation) {
			first := startWith(s, s.Host(), "n0", nil)
			second := startWith(s, s.Host(), "n1", nil, first.Host)
			startWith(s, s.Host(), "n2", nil, second.Host)
			s.Crash(false, first, second)
			startWith(s, first.Host, "n0", nil)
		},
		"a node is restarted while its seed is down": func(s *harness.Simulation) {
			nodes := star(s, "n", 3, nil)
			s.Leave(nodes[0])
			s.Crash(false, nodes[1])
			startWith(s, nodes[1].Host, "n1", nil, nodes[0].Host)
		},
		"a side of a partition is replaced": func(s *harness.Simulation) {
			nodes, spare := star(s, "n", 3, nil), s.Host()
			s.Leave(nodes[0])
			replaceBehindPartition(s, nodes[1], nodes[2], spare)
		},
		"a side is replaced that gossip had not named yet": func(s *harness.Simulation) {
			nodes, spare := star(s, "n", 3, nil), s.Host()
			s.Crash(false, nodes[0])
			replaceBehindPartition(s, nodes[1], nodes[2], spare)
		},
		"the cluster has a name": func(s *harness.Simulation) {
			s.Change = named
			one, other := star(s, "a", 2, nil), star(s, "b", 1, nil)
			s.Crash(false, one[1])
			startWith(s, one[1].Host, "b1", nil, other[0].Host)
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 13, simnet.LAN(), func(s *harness.Simulation) {
				happen(s)
				s.Agreed()
			})
		})
	}
}

// replaceBehindPartition leaves no process on the far side that knows the near one, and then ends the partition.
func replaceBehindPartition(s *harness.Simulation, near, far *harness.SimNode, spare *simnet.Host) {
	s.Net.Split([]string{near.Host.Name()}, []string{far.Host.Name(), spare.Name()}, simnet.BlackHole)
	s.Apart([]*harness.SimNode{near}, []*harness.SimNode{far})
	startWith(s, spare, "n3", nil, far.Host)
	s.Crash(false, far)
	startWith(s, far.Host, far.Name(), nil, spare)
	s.Net.Heal()
}
