package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// maxBuffered is the limit for all subscribers of a simulated node.
const maxBuffered = 32 << 20

func TestNodeDropsTheLargestBacklogFirst(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node := s.Cluster(1)[0]
		little := subscribe(t, node, "little")
		publish(t, node, "little", longest, 1)
		var stuck []*pubsub.Subscription
		for i := range 10 {
			stuck = append(stuck, subscribe(t, node, fmt.Sprint(i)))
		}
		before := harness.Heap()
		for i := range 10 * len(stuck) {
			publish(t, node, fmt.Sprint(i%len(stuck)), strings.Clone(longest), 1)
		}
		if kept := harness.Heap() - before; kept > maxBuffered+2<<20 {
			t.Errorf("the subscribers keep %d bytes", kept)
		}
		if _, _, err := stuck[0].Poll(); !errors.Is(err, pubsub.ErrOverflow) || !strings.Contains(err.Error(), fmt.Sprint(maxBuffered)) {
			t.Errorf("a subscriber that has not read gets the error %v", err)
		}
		expect(t, little, longest)
	})
}

func TestMessageCountsOnceForAllItsSubscribers(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node := s.Cluster(1)[0]
		var subs []*pubsub.Subscription
		for range 100 {
			subs = append(subs, subscribe(t, node, "news"))
		}
		publish(t, node, "news", longest, len(subs))
		for i, sub := range subs {
			want := len("news") + len(longest) + 64*(len(subs)-i)
			if got := bus(node).Stats(); got.Buffered != want || got.MaxBuffered != maxBuffered {
				t.Fatalf("with %d readers left: %+v, want %d bytes", len(subs)-i, got, want)
			}
			if i%2 == 0 {
				expect(t, sub, longest)
			} else {
				sub.Close()
			}
		}
		if got := bus(node).Stats().Buffered; got != 0 {
			t.Errorf("%d bytes are left", got)
		}
	})
}

// No single buffer gets enough to hold up the publisher, but all together get more than the node's limit.
func TestBurstForManyReadersIsNoOverflow(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		node := s.Cluster(1)[0]
		var messages []pubsub.Message
		var readers []func() (int, int)
		for i := range 2 * maxBuffered / len(longest) {
			messages = append(messages, pubsub.Message{Channel: fmt.Sprint(i), Payload: longest})
			readers = append(readers, readAll(subscribe(t, node, fmt.Sprint(i))))
		}
		if _, err := bus(node).PublishMany(context.Background(), messages); err != nil {
			t.Fatal(err)
		}
		for i, received := range readers {
			if got, gaps := received(); got != 1 || gaps != 0 {
				t.Errorf("reader %d has got %d messages and %d gaps", i, got, gaps)
			}
		}
	})
}
