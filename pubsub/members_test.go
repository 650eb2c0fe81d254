package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

func TestMembersAndClientsReachEachOtherInOrder(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := append(s.Cluster(3), startClient(s, "c1"), startClient(s, "c2"))
		first, second := subscribe(t, nodes[0], "news"), subscribe(t, nodes[3], "news")
		var want []string
		for i := range 50 {
			want = append(want, fmt.Sprint(i))
			publish(t, nodes[len(nodes)-1-i%len(nodes)], "news", want[i], 2) // the first call opens the node's bus
		}
		expect(t, first, want...)
		expect(t, second, want...)
		for _, n := range nodes {
			if counts, err := bus(n).Subscribers(context.Background(), "news", "other"); err != nil || !slices.Equal(counts, []int{2, 0}) {
				t.Errorf("%s counts %v, error %v", n.Name(), counts, err)
			}
		}
	})
}

func TestJoinsAndLeavesCostNothing(t *testing.T) {
	slow.Test(t)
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

func TestNodeWithoutSubscribersGetsNoTraffic(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := append(s.Cluster(3), startClient(s, "c1"), startClient(s, "c2"))
		subscribe(t, nodes[1], "other")
		subscribe(t, nodes[4], "other")
		subscribe(t, nodes[2], "news")
		before := s.Net.Stats().Bytes
		publish(t, nodes[0], "news", longest, 1)
		publish(t, nodes[3], "news", longest, 1)
		if sent := s.Net.Stats().Bytes - before; sent > 2<<20+50_000 {
			t.Errorf("two messages of 1 MiB took %d bytes", sent)
		}
	})
}

func TestClientNeedsAMemberWithABus(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		member, client := s.Cluster(1)[0], startClient(s, "c")
		sub := subscribe(t, client, "news")
		if _, err := bus(client).Publish(context.Background(), "news", "1"); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("publishing: %v", err)
		}
		publish(t, member, "news", "2", 1)
		publish(t, client, "news", "3", 1)
		expect(t, sub, "2", "3")
	})
}

// Each leaving member is the one that publishes for the client.
func TestClientPublishesThroughARollingRestart(t *testing.T) {
	slow.Test(t)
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
