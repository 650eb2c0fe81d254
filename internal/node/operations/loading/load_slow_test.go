//go:build long

package loading_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The time that it takes to hand results to their owners does not count as the loader's.
func TestSimLoaderThatReturnsInTime(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		s.Settled()
		s.MoveAway(nodes[1], 10*time.Millisecond)
		c := harness.OpenEach(s.T, []*cluster.Node{nodes[0].Node}, "c", cluster.Options[int]{
			LoadTimeout: time.Second,
			LoadMany: func(_ context.Context, keys []string) (map[string]int, error) {
				time.Sleep(900 * time.Millisecond)
				values := make(map[string]int)
				for _, key := range keys {
					values[key] = 1
				}
				return values, nil
			},
		})[0]
		keys := s.OwnedBy(nodes[1], "c", 10*tasks.KeysAtATime)
		if values, err := c.GetMany(context.Background(), keys); len(values) != len(keys) {
			s.Errorf("%d of %d keys have a value: %v", len(values), len(keys), err)
		}
	})
}

// A loader may pass on the error of another cache. Its own caller gets that, and does not start over.
func TestLoaderReturnsTheErrorOfAHungOne(t *testing.T) {
	harness.Virtual(t, testLoaderReturnsTheErrorOfAHungOne)
}

func testLoaderReturnsTheErrorOfAHungOne(t *harness.Bubble) {
	runs := 0
	nodes := harness.StartNodes(t, 1, nil)
	hung := node.Of(nodes[0]).Config.Errors.NewLoad(loading.ErrHung.Error())
	c := harness.OpenEach(t, nodes, "outer", cluster.Options[int]{Load: func(context.Context, string) (int, error) {
		runs++
		time.Sleep(time.Second)
		return 0, fmt.Errorf("inner: %w", hung)
	}})[0]
	if _, err := c.Get(afterTimeout(t, 10), "k"); !errors.As(err, new(*cluster.LoadError)) || runs != 1 {
		t.Errorf("got %v after %d runs", err, runs)
	}
}
