package pubsub_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func subscribeSharded(t *testing.T, n *harness.SimNode, channels ...string) *pubsub.Subscription {
	t.Helper()
	sub := subscribe(t, n)
	if err := sub.AddSharded(context.Background(), channels...); err != nil {
		t.Fatal(err)
	}
	return sub
}

func TestShardedChannelsAreTheirOwn(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes, ctx := append(s.Cluster(2), startClient(s, "c")), context.Background()
		bus(nodes[0])
		plain := subscribe(t, nodes[1], "news", "plain")
		if err := plain.AddPatterns(ctx, "*"); err != nil {
			t.Fatal(err)
		}
		member, client := subscribeSharded(t, nodes[1], "news", "sharded"), subscribeSharded(t, nodes[2], "news")
		sharded := pubsub.Message{Channel: "news", Payload: "s", Sharded: true}
		for _, n := range nodes {
			receivers, err := bus(n).PublishMany(ctx, []pubsub.Message{sharded, {Channel: "sharded", Payload: "p"}, {Channel: "plain", Sharded: true}})
			if !slices.Equal(receivers, []int{2, 1, 0}) || err != nil {
				t.Errorf("%s: receivers %v, error %v", n.Name(), receivers, err)
			}
			if m, _, err := member.Poll(); m != sharded {
				t.Errorf("got %+v, error %v", m, err)
			}
			expect(t, member)
			expect(t, client, "s")
			expect(t, plain, "p")
			counts, err := bus(n).ShardedSubscribers(ctx, "news", "plain")
			channels, err2 := bus(n).ShardedChannels(ctx, "*")
			others, err3 := bus(n).Channels(ctx, "*")
			if !slices.Equal(counts, []int{2, 0}) || !slices.Equal(channels, []string{"news", "sharded"}) || !slices.Equal(others, []string{"news", "plain"}) {
				t.Errorf("%s has %v, %q and %q; error %v", n.Name(), counts, channels, others, errors.Join(err, err2, err3))
			}
		}
		member.RemoveSharded("news")
		if stats := bus(nodes[1]).Stats(); stats.ShardedChannels != 1 || stats.Channels != 2 {
			t.Errorf("%+v", stats)
		}
	})
}

// A node of v0.3.0 ends its link if it hears of a sharded channel.
func TestOlderMemberHearsNothingOfShardedChannels(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		older, ctx := s.JoinWith(s.Host(), "older", posingAsV030), context.Background()
		plain, client := subscribe(t, older, "news"), startClient(s, "c")
		messages := []pubsub.Message{{Channel: "news", Payload: "s", Sharded: true}}
		_, published := bus(client).PublishMany(ctx, messages)
		_, counted := bus(client).ShardedSubscribers(ctx, "news")
		if !errors.Is(published, errors.ErrUnsupported) || !errors.Is(counted, errors.ErrUnsupported) {
			t.Errorf("with only an older member, a client gets the errors %v and %v", published, counted)
		}
		sub := subscribeSharded(t, s.Join("newer"), "news")
		s.Agreed()
		harness.Eventually(t, "the client counts through the newer member", func() bool {
			_, err := bus(client).ShardedChannels(ctx, "*")
			return err == nil
		})
		if _, err := bus(client).PublishMany(ctx, messages); err != nil {
			t.Error(err)
		}
		if known, err := bus(older).ShardedChannels(ctx, "*"); len(known) > 0 || err != nil {
			t.Errorf("the older member was told of %q, error %v", known, err)
		}
		expect(t, sub, "s")
		expect(t, plain)
	})
}
