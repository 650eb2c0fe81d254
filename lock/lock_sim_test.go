package lock

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// ownerOf returns the node that owns a lock's entry.
func ownerOf(s *harness.Simulation, name string) *harness.SimNode {
	for _, n := range s.All() {
		if n.Name() == n.Where("locks", name).Owner {
			return n
		}
	}
	s.T.Fatal("no node is the owner")
	return nil
}

// A call gives up while its write waits for a paused backup. The write takes effect later, and is taken back.
func TestSimGivingUpLeavesNoLock(t *testing.T) {
	harness.Simulate(t, 2, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		owner, backup := ownerOf(s, "a"), nodes[0]
		if backup == owner {
			backup = nodes[1]
		}
		l := open(s.T, owner.Node, 0)
		s.Settled()
		backup.Freeze()
		ctx, cancel := context.WithTimeout(s.T.Context(), 200*time.Millisecond)
		defer cancel()
		if _, err := l.TryLock(ctx, "a"); !errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, ErrHeld) || l.Stats().Failed != 1 {
			s.Errorf("%v, %+v", err, l.Stats())
		}
		time.Sleep(200 * time.Millisecond)
		backup.Thaw()
		time.Sleep(time.Second)
		take(s.T, l, "a")
	})
}

// With the default TTL a holder keeps its lock while the entry's owner hangs, from just before a renewal on.
func TestSimHolderOutlastsFailover(t *testing.T) {
	harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		owner, holder := ownerOf(s, "a"), nodes[0]
		if holder == owner {
			holder = nodes[1]
		}
		l := open(s.T, holder.Node, 0)
		k := take(s.T, l, "a")
		time.Sleep(defaultTTL/3 - 10*time.Millisecond)
		s.Crash(true, owner)
		time.Sleep(2 * defaultTTL)
		wantHeld(s.T, l, "a")
		if err := k.Unlock(s.T.Context()); err != nil || l.Stats().RenewalsFailed == 0 {
			s.Errorf("%v, %+v", err, l.Stats())
		}
	})
}

// Without a backup a crash loses the lock. The holder is told, and tokens rise even after all nodes were gone.
func TestSimTotalLoss(t *testing.T) {
	harness.Simulate(t, 4, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(0)
		nodes := s.Cluster(2)
		owner, holder := ownerOf(s, "a"), nodes[0]
		if holder == owner {
			holder = nodes[1]
		}
		harness.Drift(owner.Host, owner.Node, 10*time.Minute)
		l := open(s.T, holder.Node, 0)
		first := take(s.T, l, "a")
		s.Crash(false, owner)
		time.Sleep(time.Second)
		second := take(s.T, l, "a")
		if cause := context.Cause(first.Context()); !errors.Is(cause, ErrLost) || second.Token() <= first.Token() {
			s.Errorf("the cause is %v, and the token %d follows %d", cause, second.Token(), first.Token())
		}
		s.Crash(false, holder)
		time.Sleep(10 * time.Minute) // what the owner's clock was ahead
		if third := take(s.T, open(s.T, s.Join("new").Node, 0), "a"); third.Token() <= second.Token() {
			s.Errorf("in a new cluster the token %d follows %d", third.Token(), second.Token())
		}
	})
}
