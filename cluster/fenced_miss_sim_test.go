package cluster

import (
	"context"
	"errors"
	"testing"

	"github.com/peercache/peercache/tests/tools/sim"
)

// A node without its quorum cannot know whether a key has a value. No read says that it has none.
func TestSimMissBelowFence(t *testing.T) {
	simulate(t, 21, sim.LAN(), func(s *simulation) {
		nodes, ctx := newFenced(s, 3).all(), context.Background()
		s.fill(2)
		d := &splitCluster{simulation: s, nodes: [2][]*simNode{nodes[:1], nodes[1:]}}
		s.net.Split(d.hosts(0), d.hosts(1), sim.BlackHole)
		n := nodes[0]
		eventually(t, "it is fenced off", n.authority.FencedOff)

		before := n.keep.Stats()
		_, get := n.keep.Get(ctx, kept(0))
		item, read := n.keep.Read(ctx, kept(0))
		values, many := n.keep.GetMany(ctx, []string{kept(0), kept(1)})
		for call, err := range map[string]error{"Get": get, "Read": read, "GetMany": many} {
			if !errors.Is(err, ErrNotFound) || !errors.Is(err, ErrUnavailable) {
				t.Errorf("%s: %v, want both ErrNotFound and ErrUnavailable", call, err)
			}
		}
		var failed *KeysError
		if !errors.As(many, &failed) || len(failed.ByKey()) != 2 || len(values) > 0 || item.Deleted {
			t.Errorf("GetMany: %v, %v; Read: %+v", values, many, item)
		}
		if after := n.keep.Stats(); after.FailedReads != before.FailedReads+4 || after.Misses != before.Misses {
			t.Errorf("4 reads were counted as %d failures and %d misses", after.FailedReads-before.FailedReads, after.Misses-before.Misses)
		}

		// Callers take ErrNotFound from these for "there was nothing to do".
		_, update := n.keep.Update(ctx, kept(0), func([]byte, bool) ([]byte, error) { return nil, ErrNotFound })
		for call, err := range map[string]error{
			"Update":                          update,
			"Touch":                           n.keep.Touch(ctx, kept(0), FenceFor),
			"Delete":                          n.keep.Delete(ctx, kept(0), kept(1)),
			"Node.Delete":                     n.Delete(ctx, n.keep.Name(), kept(0)),
			"Node.Delete of an unknown cache": n.Delete(ctx, "unknown", "k"),
		} {
			if errors.Is(err, ErrNotFound) || !errors.Is(err, ErrUnavailable) {
				t.Errorf("%s: %v, want only ErrUnavailable", call, err)
			}
		}
	})
}
