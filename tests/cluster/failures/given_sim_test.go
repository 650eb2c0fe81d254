//go:build long

package failures

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The model checker takes these rules of the node as given (TestGivenRulesAreNeeded in package protocol).

func TestSimSetLosesItsAnswer(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), setLosesItsAnswer) }

func TestSimAddLosesItsAnswer(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), addLosesItsAnswer) }

func TestSimJoinerKnowsTags(t *testing.T) { harness.Simulate(t, 1, simnet.LAN(), joinerKnowsTags) }

// A Set is read and overwritten before its caller has the answer. Its value must not come back.
func setLosesItsAnswer(s *harness.Simulation) {
	ctx := context.Background()
	withoutStamp := func(c *cluster.Cache[int], key string) error {
		node.Behind(c).Core().FixWait(0)
		return c.Set(ctx, key, 1)
	}
	afterLostAnswer(s, 2, withoutStamp, func(c *cluster.Cache[int], key string) error { return c.Set(ctx, key, 2) })
}

func addLosesItsAnswer(s *harness.Simulation) {
	add := func(c *cluster.Cache[int], key string) error {
		_, err := cluster.Add(context.Background(), c, key, 1)
		return err
	}
	afterLostAnswer(s, 2, add, add)
}

// afterLostAnswer lets an owner carry out two writes, of which the first stores 1. It crashes before the
// first caller has its answer. That call must fail, and leave the result of the second.
func afterLostAnswer(s *harness.Simulation, want int, first, second func(c *cluster.Cache[int], key string) error) {
	s.Near, s.Change = -1, func(c *cluster.Config) { c.RequestTimeout = time.Minute }
	nodes, caches, _ := s.Numbers()
	key := s.KeyBackedUpBy(nodes[0], nodes[2])
	expect := func(want int) {
		if got, err := caches[2].Get(context.Background(), key); got != want || err != nil {
			s.Errorf("Get returns %d, %v, want %d", got, err, want)
		}
	}
	s.Net.SetLink(nodes[0].Host.Name(), nodes[1].Host.Name(), simnet.Link{Latency: 100 * time.Millisecond})
	var calls sync.WaitGroup
	var lost error
	calls.Go(func() { lost = first(caches[1], key) })
	time.Sleep(50 * time.Millisecond)
	expect(1)
	if err := second(caches[2], key); err != nil {
		s.Errorf("the second write returns %v", err)
	}
	s.Crash(false, nodes[0])
	calls.Wait()
	expect(want)
	if !errors.Is(lost, cluster.ErrUnavailable) {
		s.Errorf("the write without an answer returns %v", lost)
	}
}

// A node that joins after an invalidation refuses a late Set with that tag.
func joinerKnowsTags(s *harness.Simulation) {
	ctx := context.Background()
	c := harness.OpenEach(s.T, []*cluster.Node{s.Cluster(2)[0].Node}, "sessions", cluster.Options[string]{KeepDeleted: time.Minute})[0]
	if err := c.InvalidateTags(ctx, "ada"); err != nil {
		s.Errorf("InvalidateTags returns %v", err)
	}
	joiner := s.Join("joiner")
	s.Settled()
	if err := c.Set(ctx, s.OwnedBy(joiner, "sessions", 1)[0], "late", cluster.Tags("ada")); !errors.Is(err, cluster.ErrDeleted) {
		s.Errorf("a late Set returns %v", err)
	}
}
