//go:build long

package loads

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The answers are more than a connection queues.
func TestSimAnswersToAskWaitForRoom(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		s.Settled()
		answer := make([]byte, 1_000_000)
		var runs atomic.Int64
		node.Of(nodes[1]).Asks.Handle("large", func(context.Context, string) ([]byte, error) {
			runs.Add(1)
			return answer, nil
		})
		requests := pageOf(32)
		inParallel(requests, func(request string) {
			if got, err := node.Of(nodes[0]).Asks.Ask(context.Background(), nodes[1].Name(), "large", request); len(got) != len(answer) {
				s.Errorf("got %d bytes: %v", len(got), err)
			}
		})
		if runs.Load() != int64(len(requests)) {
			s.Errorf("%d requests took %d runs", len(requests), runs.Load())
		}
	})
}

// This is how the adapter for groupcache asks.
func TestSimPatientAskWaitsForASlowFunction(t *testing.T) {
	for _, c := range []struct {
		name         string
		takes, waits time.Duration
		pauses       bool
		want         error
	}{
		{"slow", 5 * time.Second, 5 * time.Second, false, nil},
		{"too slow", 2 * cluster.DefaultLoadTimeout, cluster.DefaultLoadTimeout, false, cluster.ErrUnavailable},
		{"paused", 5 * time.Second, harness.RequestTimeout, true, cluster.ErrUnavailable},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				nodes := s.Cluster(3)
				s.Settled()
				time.Sleep(time.Second) // a member that was never heard is not overdue
				var runs atomic.Int64
				node.Of(nodes[1]).Asks.Handle("slow", func(context.Context, string) ([]byte, error) {
					runs.Add(1)
					time.Sleep(c.takes)
					return nil, nil
				})
				if c.pauses {
					time.AfterFunc(10*time.Millisecond, nodes[1].Freeze)
					defer nodes[1].Thaw()
				}
				begun := time.Now()
				_, err := node.Of(nodes[0].Node).Asks.AskSlowService(context.Background(), nodes[1].Name(), "slow", "")
				if took := time.Since(begun); !errors.Is(err, c.want) || took > c.waits+harness.Slack || runs.Load() != 1 {
					s.Errorf("after %v and %d runs: %v", took, runs.Load(), err)
				}
				time.Sleep(time.Until(begun.Add(c.takes + time.Second)))
			})
		})
	}
}
