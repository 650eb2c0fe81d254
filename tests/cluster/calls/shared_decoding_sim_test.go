//go:build long

package calls

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// stagger delays each call a little longer than the last one. So readers decode one after the other.
type stagger struct{ calls atomic.Int64 }

func (o *stagger) Begin(ctx context.Context, step *cluster.Step) (context.Context, func(error)) {
	if step.Kind != cluster.StepCall {
		return ctx, nil
	}
	delay := time.Duration(o.calls.Add(1))
	return ctx, func(error) { time.Sleep(delay) }
}

// decodingsFor lets readers come while an older value is on its way, and counts the distinct values that they get.
// Each lease is over before its answer arrives, so there is no near copy.
func decodingsFor(s *harness.Simulation, readers int, o cluster.Options[*string]) (count, requests int) {
	s.Change = func(c *cluster.Config) {
		c.Backups = -1
		c.NearTTL = time.Millisecond
		c.Observer = new(stagger)
	}
	nodes := s.Cluster(2)
	caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "texts", o)
	key := s.OwnedBy(nodes[0], "texts", 1)[0]
	set := func(text string) {
		if err := caches[0].Set(context.Background(), key, &text); err != nil {
			s.T.Fatal(err)
		}
	}
	get := func(want string) *string {
		got, err := caches[1].Get(context.Background(), key)
		if err != nil || *got != want {
			s.Errorf("the value is not %q: %v", want, err)
		}
		return got
	}
	set("old")
	get("old")                   // so both nodes know the cache
	time.Sleep(10 * time.Second) // until then, each write asks all members
	s.Net.SetLink(nodes[0].Host.Name(), nodes[1].Host.Name(), simnet.Link{Latency: answerTakes})

	var calls sync.WaitGroup
	calls.Go(func() { get("old") })
	time.Sleep(answerTakes / 3)
	set("new")
	before := traffic(harness.OnlyNodes(nodes))["get"]
	values := make([]*string, readers)
	for i := range values {
		calls.Go(func() { values[i] = get("new") })
	}
	calls.Wait()
	distinct := make(map[*string]bool)
	for _, v := range values {
		distinct[v] = true
	}
	return len(distinct), int(traffic(harness.OnlyNodes(nodes))["get"] - before)
}

// decodingsOfSharedAnswers is decodingsFor in a run in which readers have shared an answer. Those that wake
// at the same time may each send a request.
func decodingsOfSharedAnswers(t *testing.T, readers int, o cluster.Options[*string]) (count, requests int) {
	for range 5 {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) { count, requests = decodingsFor(s, readers, o) })
		if requests < readers {
			return count, requests
		}
	}
	t.Fatal("no reader has shared an answer")
	return 0, 0
}

func TestSimSharedAnswerGivesPrivateValues(t *testing.T) {
	clone := func(text *string) *string {
		private := *text
		return &private
	}
	for name, o := range map[string]cluster.Options[*string]{
		"by default":             {},
		"with Clone":             {Clone: clone},
		"with a negative weight": {Clone: harness.Sharing[*string], Weigher: func(*string) int64 { return -1 }},
	} {
		t.Run(name, func(t *testing.T) {
			if values, _ := decodingsOfSharedAnswers(t, 20, o); values != 20 {
				t.Errorf("20 readers have %d values", values)
			}
		})
	}
}
