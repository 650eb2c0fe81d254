//go:build long

package pubsub_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestJoinsAndLeavesCostNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		member, client := subscribe(t, nodes[0], "news"), subscribe(t, startClient(s, "c"), "news")
		for i := range 4 {
			n := s.Join(fmt.Sprint("joiner", i))
			publish(t, n, "news", "first", 2)
			own := subscribe(t, n, "news")
			publish(t, nodes[0], "news", "second", 3)
			s.Leave(n)
			publish(t, nodes[0], "news", "third", 2)
			time.Sleep(5 * time.Second)
			expect(t, own, "second", closed)
			expect(t, member, "first", "second", "third")
			expect(t, client, "first", "second", "third")
		}
	})
}

// Each leaving member is the one that publishes for the client.
func TestClientPublishesThroughARollingRestart(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		bus(nodes[0])
		bus(nodes[1])
		publisher, sub := startClient(s, "c1"), subscribe(t, startClient(s, "c2"), "news")
		done := make(chan struct{})
		go func() {
			defer close(done)
			for i, n := range nodes {
				bus(s.Join(fmt.Sprint("new", i)))
				s.Leave(n)
			}
		}()
		var want []string
		for running := true; running; {
			select {
			case <-done:
				running = false
			default:
				want = append(want, fmt.Sprint(len(want)))
				publish(t, publisher, "news", want[len(want)-1], 1)
			}
		}
		expect(t, sub, want...)
	})
}
