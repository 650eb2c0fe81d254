//go:build long

package failures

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

// fenceMargin is how much longer a duration may last after a departure. docs/reference.md states it.
const fenceMargin = 5 * time.Second

func fenceOfTwo(c *cluster.Config) { c.Fence = 2 }

// startClient starts a client of all nodes on a host. The caller closes it.
func startClient(s *harness.Simulation, h *simnet.Host) *harness.SimNode {
	s.T.Helper()
	n := s.StartOn(h, "client", s.Addrs(), func(c *cluster.Config) { c.Client, c.Fence = true, 0 })
	harness.WaitActive(s.T, n.Node)
	return n
}

// refusedFor returns how long a cache refuses a Set as too soon after a deletion.
func refusedFor(t *testing.T, c *cluster.Cache[string], key string) time.Duration {
	t.Helper()
	for begin := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		switch err := c.Set(context.Background(), key, "v"); {
		case err == nil:
			return time.Since(begin)
		case !errors.Is(err, cluster.ErrDeleted) && !errors.Is(err, cluster.ErrMaybeDeleted):
			t.Fatal(err)
		}
	}
}

// Ages are taken from versions, and each departure raises the versions. That must not add up, and a
// connected client must not make it add up.
func TestSimFenceRestartsKeepDurations(t *testing.T) {
	for _, how := range []string{"leave", "kill"} {
		t.Run(how, func(t *testing.T) {
			harness.Simulate(t, 7, simnet.LAN(), func(s *harness.Simulation) { restartsKeepDurations(s, how) })
		})
	}
}

func restartsKeepDurations(s *harness.Simulation, how string) {
	s.Near, s.Change = -1, fenceOfTwo
	s.Cluster(3)
	defer startClient(s, s.Host()).Close()
	for range 4 {
		n := s.All()[0]
		if how == "kill" {
			s.Kill(n)
		} else {
			s.Leave(n)
		}
		s.Join(n.Name())
		s.Agreed()
		s.BackedUp(1)
	}
	s.Leave(s.All()[0]) // the margin is at its largest now
	s.Agreed()
	ctx, n := context.Background(), harness.OnlyNodes(s.All()[:1])
	brief := harness.OpenEach(s.T, n, "brief", cluster.Options[string]{KeepDeleted: time.Second})[0]
	long := harness.OpenEach(s.T, n, "long", cluster.Options[string]{KeepDeleted: time.Minute})[0]
	if err := errors.Join(brief.Delete(ctx, "k"), long.Clear(ctx)); err != nil {
		s.T.Fatal(err)
	}
	deleted := refusedFor(s.T, brief, "k")
	if deleted < 900*time.Millisecond || deleted > time.Second+fenceMargin {
		s.Errorf("a KeepDeleted of 1 s lasted %v", deleted)
	}
	if cleared := deleted + refusedFor(s.T, long, "new"); cleared > 5*time.Second+fenceMargin {
		s.Errorf("a Clear refused new keys for %v", cleared)
	}
}

// The members' versions follow the stamps of a client whose clock is ahead. So their announcements must too.
func TestSimFenceFollowsClientsClock(t *testing.T) {
	for _, ahead := range []time.Duration{3990 * time.Millisecond, time.Minute} {
		harness.Simulate(t, 8, distant, func(s *harness.Simulation) { clientIsAhead(s, ahead) })
	}
}

var distant = simnet.Link{Latency: 10 * time.Millisecond}

func clientIsAhead(s *harness.Simulation, ahead time.Duration) {
	s.Near, s.Change = -1, fenceOfTwo
	s.Cluster(3)
	h := s.Host()
	client := startClient(s, h)
	defer client.Close()
	harness.Drift(h, client.Node, ahead)
	time.Sleep(time.Second) // its next request for the table tells its time
	c := harness.AllPatient(harness.OpenEach(s.T, []*cluster.Node{client.Node}, "stamped", cluster.Options[string]{}), 5*time.Second)[0]
	const warmUp = 30 // the first stamps are news to the members
	for i := range 150 {
		begin := time.Now()
		err := c.Set(context.Background(), fmt.Sprint("k", i), "v")
		if took := time.Since(begin); err != nil || i >= warmUp && took > 5*distant.Latency {
			s.Errorf("clock %v ahead: Set %d took %v, and two round trips take %v: %v", ahead, i, took, 4*distant.Latency, err)
			return
		}
	}
}
