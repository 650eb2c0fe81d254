package pubsub_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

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
