//go:build long

package calls

import (
	"bytes"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The answers do not fit into the queues of a connection and its lane, as with a pipeline of a Redis client or an export.
func TestSimManyLargeReadsAtOnce(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) {
			c.Backups, c.NearTTL, c.Memory, c.RequestTimeout = -1, -1, 256<<20, 2*time.Second
		}
		nodes, ctx := s.Cluster(2), s.T.Context()
		caches := harness.OpenAll(s.T, harness.OnlyNodes(nodes), "large")
		keys, value := s.OwnedBy(nodes[0], "large", 60), bytes.Repeat([]byte("x"), 1_000_000)
		for _, key := range keys {
			if err := caches[0].Set(ctx, key, value); err != nil {
				s.T.Fatal(err)
			}
		}
		var all sync.WaitGroup
		for _, key := range keys {
			all.Go(func() {
				if got, err := caches[1].Get(ctx, key); err != nil || !bytes.Equal(got, value) {
					s.T.Errorf("got %d bytes, error %v", len(got), err)
				}
			})
		}
		all.Wait()
		if nodes[1].Stats().Requests["get"] <= uint64(len(keys)) {
			s.T.Error("all answers have fitted, so the test shows nothing")
		}
	})
}
