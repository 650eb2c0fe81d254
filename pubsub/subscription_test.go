package pubsub_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestNamesComeAndGo(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes, ctx := append(s.Cluster(2), startClient(s, "c")), context.Background()
		sub := subscribe(t, nodes[1])
		if err := errors.Join(sub.Add(ctx, "room.1", "room.1", ""), sub.AddPatterns(ctx, "room.[0-9]")); err != nil {
			t.Fatal(err)
		}
		publish(t, nodes[0], "room.1", "\x00\xff", 2)
		for _, want := range []pubsub.Message{
			{Channel: "room.1", Payload: "\x00\xff"},
			{Channel: "room.1", Payload: "\x00\xff", Pattern: "room.[0-9]", ByPattern: true},
		} {
			if m, ok, err := sub.Poll(); m != want || !ok || err != nil {
				t.Errorf("got %+v, %v, %v; want %+v", m, ok, err, want)
			}
		}
		subscribe(t, nodes[2], "room.2")
		for _, n := range nodes {
			channels, err := bus(n).Channels(ctx, "room.*")
			patterns, err2 := bus(n).Patterns(ctx)
			if !slices.Equal(channels, []string{"room.1", "room.2"}) || !slices.Equal(patterns, []string{"room.[0-9]"}) {
				t.Errorf("%s lists %q and %q; errors %v, %v", n.Name(), channels, patterns, err, err2)
			}
		}
		sub.Remove("room.1")
		publish(t, nodes[0], "room.1", "by pattern", 1)
		sub.RemovePatterns("room.[0-9]")
		counts, err := bus(nodes[2]).PublishMany(ctx, []pubsub.Message{{Payload: longest}, {Channel: "room.1"}, {Payload: "last"}})
		if err != nil || !slices.Equal(counts, []int{1, 0, 1}) {
			t.Errorf("receivers %v, error %v", counts, err)
		}
		expect(t, sub, "by pattern", longest, "last")
	})
}

func TestMessagesEndWithTheirContext(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		sub, err := bus(nodes[0]).Subscribe(ctx, "news")
		if err != nil {
			t.Fatal(err)
		}
		publish(t, nodes[1], "news", "1", 1)
		for m, err := range sub.Messages() {
			if m.Payload != "1" || err != nil {
				t.Errorf("%+v, %v", m, err)
			}
		}
		time.Sleep(time.Second)
		publish(t, nodes[1], "news", "2", 0)
		if stats := bus(nodes[0]).Stats(); stats != (pubsub.Stats{MaxBuffered: maxBuffered, Received: 1, Delivered: 1}) {
			t.Errorf("%+v", stats)
		}
		if err := sub.Add(context.Background(), "more"); !errors.Is(err, context.Canceled) {
			t.Errorf("adding after the end: %v", err)
		}
	})
}

func TestMessagesEndWithTheNode(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[0], "news")
		s.Crash(false, nodes...)
		var last error
		for _, last = range sub.Messages() {
		}
		for _, n := range nodes { // the second opens its bus only now
			_, published := bus(n).Publish(context.Background(), "news", "")
			_, subscribed := bus(n).Subscribe(context.Background(), "news")
			_, counted := bus(n).Subscribers(context.Background(), "news")
			for _, err := range []error{last, published, subscribed, counted} {
				if !errors.Is(err, cluster.ErrClosed) {
					t.Errorf("%s: %v", n.Name(), err)
				}
			}
		}
	})
}
