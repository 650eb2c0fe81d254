package pubsub

import (
	"context"
	"maps"
	"slices"
)

// AddSharded is Add for sharded channels, which are those of Redis's SSUBSCRIBE and SPUBLISH. They get only
// the messages that PublishMany sends with Sharded set. No pattern matches them.
func (s *Subscription) AddSharded(ctx context.Context, channels ...string) error {
	return s.add(ctx, bySharded, channels)
}

// RemoveSharded is Remove for sharded channels.
func (s *Subscription) RemoveSharded(channels ...string) { s.remove(bySharded, channels) }

// ShardedSubscribers is Subscribers for sharded channels.
func (b *Bus) ShardedSubscribers(ctx context.Context, channels ...string) ([]int, error) {
	return b.subscribers(ctx, askShardedSubscribers, channels)
}

// ShardedChannels is Channels for sharded channels.
func (b *Bus) ShardedChannels(ctx context.Context, pattern string) ([]string, error) {
	found, err := b.census(ctx, askShardedChannels, []string{pattern})
	return slices.Sorted(maps.Keys(found)), err
}
