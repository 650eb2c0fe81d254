//go:build long

package calls

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// cancelsSets is an Observer that ends the context of a Set's request after a millisecond.
type cancelsSets struct{}

func (cancelsSets) Begin(ctx context.Context, s *cluster.Step) (context.Context, func(error)) {
	if s.Kind != cluster.StepRequest || s.Name != "set" {
		return ctx, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	time.AfterFunc(time.Millisecond, cancel)
	return ctx, nil
}

func TestSimRequestEndsWithTheObserversContext(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Observer = cancelsSets{} }
		nodes := s.Cluster(2)
		s.Settled()
		key := s.OwnedBy(nodes[1], "c", 1)[0]
		s.Isolate(nodes[1])
		if err := nodes[0].C.Set(context.Background(), key, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the error of the Observer's context", err)
		}
	})
}
