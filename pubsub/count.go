package pubsub

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/redis/glob"
)

// The kinds of queries about the subscriptions of the whole cluster. Their values go over the wire.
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

// asksForCounts reports whether a query asks for the subscriber counts of given channels. The other queries ask for
// the names that match one pattern.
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
// all. It fails as Subscribers does, and with cluster.ErrTooLarge if matching takes over 5 s.
func (b *Bus) Channels(ctx context.Context, pattern string) ([]string, error) {
	found, err := b.census(ctx, askChannels, []string{pattern})
	return slices.Sorted(maps.Keys(found)), err
}

// Patterns returns the patterns that have a subscriber on any node, in order. It fails as Subscribers does.
func (b *Bus) Patterns(ctx context.Context) ([]string, error) {
	found, err := b.census(ctx, askPatterns, []string{"*"})
	return slices.Sorted(maps.Keys(found)), err
}

// census runs a query about the subscriptions of the whole cluster, and returns subscriber counts by channel or pattern.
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
	if err != nil || asksForCounts(question) {
		return all, err
	}
	return b.keepMatches(ctx, all, names[0])
}

// maxMatching limits the time for matching one pattern against all names, since a pattern can backtrack heavily. The
// context is not enough: Redis clients have no deadline, and a member does not know a client node's deadline.
const maxMatching = 5 * time.Second

// keepMatches removes the names that do not match. It runs without the lock, since there may be many.
func (b *Bus) keepMatches(ctx context.Context, all map[string]int, pattern string) (map[string]int, error) {
	deadline := b.now() + maxMatching
	for name := range all {
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("pubsub: matching: %w", err)
		}
		if b.now() > deadline {
			return nil, fmt.Errorf("pubsub: a pattern may take %v to match all channels: %w", maxMatching, cluster.ErrTooLarge)
		}
		if !glob.Match([]byte(pattern), []byte(name)) {
			delete(all, name)
		}
	}
	return all, nil
}

// gather waits until this node's copies of the peers' subscriptions are up to date, and then sums the subscriber
// counts of all nodes.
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
