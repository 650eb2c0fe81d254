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

func asClient(c *cluster.Config) { c.Client = true }

// A job gets a signal, which ends its context. It unlocks with that context, and closes its node.
func TestSimUnlockBeforeTheNodeEnds(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		member := s.Join("member")
		job := s.JoinWith(s.Host(), "job", asClient)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if err := take(s.T, open(s.T, job.Node, 0), "a").Unlock(ctx); err != nil {
			t.Error(err)
		}
		_ = job.Close()
		if err := take(s.T, open(s.T, member.Node, 0), "a").Unlock(ctx); err != nil {
			t.Error(err)
		}
	})
}

// The signal comes while the job takes the lock, at any step of that.
func TestSimCanceledLockBeforeTheNodeEnds(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: 10 * time.Millisecond}, func(s *harness.Simulation) {
		other, canceled := open(s.T, s.Join("member").Node, 0), 0
		for after := 5 * time.Millisecond; after < 100*time.Millisecond; after += 10 * time.Millisecond {
			job := s.StartOn(s.Host(), "job"+after.String(), s.Addrs(), asClient)
			<-harness.Joined(job.Node)
			ctx, cancel := context.WithCancel(context.Background())
			time.AfterFunc(after, cancel)
			if k, err := open(s.T, job.Node, 0).Lock(ctx, "a"); err != nil {
				canceled++
			} else if err := k.Unlock(context.Background()); err != nil {
				t.Error(err)
			}
			_ = job.Close()
			time.Sleep(time.Second) // what the job has sent arrives
			if err := take(s.T, other, "a").Unlock(context.Background()); err != nil {
				t.Error(err)
			}
		}
		if canceled < 3 {
			t.Errorf("only %d calls were canceled", canceled)
		}
	})
}

func TestSimUnlockGivesUpOnAPausedOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		member := s.Join("member")
		k := take(s.T, open(s.T, s.JoinWith(s.Host(), "job", asClient).Node, 0), "a")
		member.Proc.Freeze()
		defer member.Proc.Thaw()
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		begin := time.Now()
		if err := k.Unlock(ctx); !errors.Is(err, context.Canceled) || time.Since(begin) != releaseFor {
			t.Errorf("after %v: %v", time.Since(begin), err)
		}
	})
}
