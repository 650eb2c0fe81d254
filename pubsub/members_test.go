package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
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
