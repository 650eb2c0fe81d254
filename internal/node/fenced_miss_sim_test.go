package node_test

import (
	"context"
	"errors"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// A node without its quorum cannot know whether a key has a value. No read says that it has none.
func TestSimMissBelowFence(t *testing.T) {
	harness.Simulate(t, 21, sim.LAN(), func(s *harness.Simulation) {
		nodes, ctx := newFenced(s, 3).All(), context.Background()
		s.Fill(2)
		s.Isolate(nodes[0])
		n := nodes[0]
		harness.Eventually(t, "it is fenced off", node.Of(n).Inside().Authority.FencedOff)

		before := n.Keep.Stats()
		_, get := n.Keep.Get(ctx, harness.Kept(0))
		item, read := n.Keep.Read(ctx, harness.Kept(0))
		values, many := n.Keep.GetMany(ctx, []string{harness.Kept(0), harness.Kept(1)})
		for call, err := range map[string]error{"Get": get, "Read": read, "GetMany": many} {
			if !errors.Is(err, cluster.ErrNotFound) || !errors.Is(err, cluster.ErrUnavailable) {
				t.Errorf("%s: %v, want both ErrNotFound and ErrUnavailable", call, err)
			}
		}
		var failed *cluster.KeysError
		if !errors.As(many, &failed) || len(failed.ByKey()) != 2 || len(values) > 0 || item.Deleted {
			t.Errorf("GetMany: %v, %v; Read: %+v", values, many, item)
		}
		if after := n.Keep.Stats(); after.FailedReads != before.FailedReads+4 || after.Misses != before.Misses {
			t.Errorf("4 reads were counted as %d failures and %d misses", after.FailedReads-before.FailedReads, after.Misses-before.Misses)
		}

		// Callers take ErrNotFound from these for "there was nothing to do".
		_, update := n.Keep.Update(ctx, harness.Kept(0), func([]byte, bool) ([]byte, error) { return nil, cluster.ErrNotFound })
		for call, err := range map[string]error{
			"Update":                          update,
			"Touch":                           n.Keep.Touch(ctx, harness.Kept(0), cluster.FenceFor),
			"Delete":                          n.Keep.Delete(ctx, harness.Kept(0), harness.Kept(1)),
			"Node.Delete":                     n.Delete(ctx, n.Keep.Name(), harness.Kept(0)),
			"Node.Delete of an unknown cache": n.Delete(ctx, "unknown", "k"),
		} {
			if errors.Is(err, cluster.ErrNotFound) || !errors.Is(err, cluster.ErrUnavailable) {
				t.Errorf("%s: %v, want only ErrUnavailable", call, err)
			}
		}
	})
}
