//go:build long

package calls

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// setSteps is an Observer that counts the steps of Sets.
type setSteps struct {
	mu     sync.Mutex // guards counts
	counts map[string]int
}

type inSetKey struct{}

func (o *setSteps) count(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.counts[what]++
}

func (o *setSteps) Begin(ctx context.Context, s *cluster.Step) (context.Context, func(error)) {
	switch {
	case s.Name == "set" && s.Kind == cluster.StepCall:
		end := func(err error) {
			if errors.Is(err, cluster.ErrNotFound) {
				o.count("refused")
			} else {
				o.count("written")
			}
		}
		return context.WithValue(ctx, inSetKey{}, true), end
	case s.Kind == cluster.StepRequest && ctx.Value(inSetKey{}) != nil:
		s.Trace = "trace"
		return ctx, func(error) { o.count("requested") }
	case s.Kind == cluster.StepServe && s.Trace == "trace":
		o.count("served")
	}
	return ctx, nil
}

func TestSimObserverSeesEachWriteOfABatch(t *testing.T) {
	observer := &setSteps{counts: map[string]int{}}
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Observer = observer }
		nodes := s.Cluster(2)
		var writes []cluster.Write[[]byte]
		for _, owner := range nodes {
			for _, key := range s.OwnedBy(owner, "c", 5) {
				writes = append(writes, cluster.Write[[]byte]{Key: key, Value: []byte("v")})
			}
		}
		writes[9].Options = []cluster.SetOption{cluster.IfPresent()}
		err := harness.OpenBytes(t, nodes[0].Node, "c").SetMany(context.Background(), writes)
		if !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("SetMany returns %v", err)
		}
	})
	want := map[string]int{"written": 9, "refused": 1, "requested": 5, "served": 5}
	if !maps.Equal(observer.counts, want) {
		t.Errorf("the steps are %v, want %v", observer.counts, want)
	}
}
