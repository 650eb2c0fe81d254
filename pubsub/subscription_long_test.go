//go:build long

package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestLimitsAreNamedAndNamesAreNot(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes, ctx := s.Cluster(2), context.Background()
		b, sub := bus(nodes[0]), subscribe(t, nodes[0], "news")
		check := func(err, want error, limit int) {
			t.Helper()
			if !errors.Is(err, want) || !strings.Contains(err.Error(), fmt.Sprint(limit)) || strings.Contains(err.Error(), "xx") {
				t.Errorf("got %v, want %v with the limit %d", err, want, limit)
			}
		}
		_, err := b.Publish(ctx, longest[:pubsub.MaxName+1], "")
		check(err, cluster.ErrTooLarge, pubsub.MaxName)
		_, err = b.PublishMany(ctx, []pubsub.Message{{Channel: "news"}, {Channel: "news", Payload: longest + "x"}})
		check(err, cluster.ErrTooLarge, pubsub.MaxPayload)
		check(sub.AddPatterns(ctx, longest[:pubsub.MaxName+1]), cluster.ErrTooLarge, pubsub.MaxName)
		var names []string
		for i := range pubsub.MaxChannels {
			names = append(names, fmt.Sprint("xx", i))
		}
		check(sub.Add(ctx, names...), pubsub.ErrTooMany, pubsub.MaxChannels)
		check(sub.AddPatterns(ctx, patternsOfUsers("xx?%d", pubsub.MaxPatterns+1)...), pubsub.ErrTooMany, pubsub.MaxPatterns)
		var costly []string
		for _, name := range names[:33] {
			costly = append(costly, "*"+longest[:1000]+name)
		}
		for range 2 { // the refusal and the removal give the room back
			check(sub.AddPatterns(ctx, costly...), pubsub.ErrTooMany, 32<<10)
			if err := sub.AddPatterns(ctx, costly[1:]...); err != nil {
				t.Fatal(err)
			}
			sub.RemovePatterns(costly...)
		}
		if stats := b.Stats(); stats != (pubsub.Stats{Subscriptions: 1, Channels: 1, MaxBuffered: maxBuffered, Failed: 2}) {
			t.Errorf("after the refusals: %+v", stats)
		}
		if err := sub.Add(ctx, names[1:]...); err != nil {
			t.Fatal(err)
		}
		publish(t, nodes[1], names[len(names)-1], "at the limit", 1)
		expect(t, sub, "at the limit")
		for range pubsub.MaxSubscriptions - 1 {
			subscribe(t, nodes[0])
		}
		_, err = b.Subscribe(ctx)
		check(err, pubsub.ErrTooMany, pubsub.MaxSubscriptions)
	})
}
