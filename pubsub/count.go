package pubsub

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/peercache/peercache/cluster"
)

// The questions about the whole cluster. They go over the wire.
const (
	askSubscribers = "s"
	askChannels    = "c"
	askPatterns    = "p"

	askShardedSubscribers = "S"
	askShardedChannels    = "C"
)

// kindOf returns the kind of names that a question is about.
func kindOf(question string) kind {
	switch question {
	case askPatterns:
		return byPattern
	case askShardedSubscribers, askShardedChannels:
		return bySharded
	}
	return byChannel
}

// asksForCounts reports whether a question comes with channels. The others come with one pattern, and ask for a list.
func asksForCounts(question string) bool {
	return question == askSubscribers || question == askShardedSubscribers
}

// Subscribers returns how many subscriptions on all nodes have each of the channels. Patterns do not count.
// If a node that may have some does not answer within RequestTimeout, it returns cluster.ErrUnavailable.
func (b *Bus) Subscribers(ctx context.Context, channels ...string) ([]int, error) {
	return b.subscribers(ctx, askSubscribers, channels)
}

func (b *Bus) subscribers(ctx context.Context, question string, channels []string) ([]int, error) {
	found, err := b.census(ctx, question, channels)
	if err != nil {
		return nil, err
	}
	counts := make([]int, len(channels))
	for i, name := range channels {
		counts[i] = found[name]
	}
	return counts, nil
}

// Channels returns the channels that match a pattern and have a subscriber on any node, in order. "*" matches
// all. It fails as Subscribers does.
func (b *Bus) Channels(ctx context.Context, pattern string) ([]string, error) {
	found, err := b.census(ctx, askChannels, []string{pattern})
	return slices.Sorted(maps.Keys(found)), err
}

// Patterns returns the patterns that have a subscriber on any node, in order. It fails as Subscribers does.
func (b *Bus) Patterns(ctx context.Context) ([]string, error) {
	found, err := b.census(ctx, askPatterns, []string{"*"})
	return slices.Sorted(maps.Keys(found)), err
}

// census answers a question with names and their numbers of subscribers.
func (b *Bus) census(ctx context.Context, question string, names []string) (map[string]int, error) {
	if err := checkNames(ctx, byChannel, names...); err != nil {
		return nil, err
	}
	if b.host.Self.Client {
		return b.censusAtMember(ctx, question, names)
	}
	if err := b.awaitStart(ctx); err != nil {
		return nil, err
	}
	all, err := b.gather(ctx, question, names)
	if !asksForCounts(question) { // without the lock, since there may be many
		maps.DeleteFunc(all, func(name string, _ int) bool { return !matches(names[0], name) })
	}
	return all, err
}

// gather adds up the copies of all nodes' interest, once these are known to be up to date.
func (b *Bus) gather(ctx context.Context, question string, names []string) (map[string]int, error) {
	b.mu.Lock()
	defer b.unlock()
	if b.leaving {
		return nil, cluster.ErrClosed
	}
	switch silent, err := b.pass(ctx, true); {
	case err != nil:
		return nil, fmt.Errorf("pubsub: counting: %w", err)
	case len(silent) > 0:
		return nil, fmt.Errorf("pubsub: %v has not said how many subscribers it has: %w", silent[0], cluster.ErrUnavailable)
	}
	found, kind := make(map[string]int), kindOf(question)
	if asksForCounts(question) {
		for _, name := range names {
			found[name] = len(b.local[kind][name])
			for _, l := range b.links {
				found[name] += l.wants.counts[kind][name]
			}
		}
		return found, nil
	}
	for name, subscriptions := range b.local[kind] {
		found[name] = len(subscriptions)
	}
	for _, l := range b.links {
		for name, count := range l.wants.counts[kind] {
			found[name] += count
		}
	}
	return found, nil
}

// ShardedSubscribers is Subscribers for sharded channels.
func (b *Bus) ShardedSubscribers(ctx context.Context, channels ...string) ([]int, error) {
	return b.subscribers(ctx, askShardedSubscribers, channels)
}

// ShardedChannels is Channels for sharded channels.
func (b *Bus) ShardedChannels(ctx context.Context, pattern string) ([]string, error) {
	found, err := b.census(ctx, askShardedChannels, []string{pattern})
	return slices.Sorted(maps.Keys(found)), err
}
