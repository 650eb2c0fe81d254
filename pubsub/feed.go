package pubsub

import (
	"context"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/redis/feed"
)

// feedRef is embedded in Subscription, so that the Redis listener can get its internal feed.Feed through node.Behind.
type feedRef = node.Ref[feed.Feed]

// subscriptionFeed has the methods that only the Redis listener calls. feed.Feed describes them.
type subscriptionFeed struct{ s *Subscription }

func (f subscriptionFeed) Add(ctx context.Context, kind kind, names []string) error {
	if err := checkNames(ctx, kind, names...); err != nil {
		return err
	}
	b := f.s.bus
	b.mu.Lock()
	defer b.unlock()
	added, err := f.s.insert(kind, names)
	b.tellAdded(kind, added)
	return err
}

func (f subscriptionFeed) Confirm(ctx context.Context) error {
	b := f.s.bus
	b.mu.Lock()
	defer b.unlock()
	return f.s.confirm(ctx)
}

func (f subscriptionFeed) Remove(kind kind, names []string) { f.s.remove(kind, names) }

func (f subscriptionFeed) Waiting() int {
	q := &f.s.buffer
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.items.Len()
}

func (f subscriptionFeed) OnOverflow(disconnect func(error)) {
	q := &f.s.buffer
	q.mu.Lock()
	defer q.mu.Unlock()
	q.disconnect = disconnect
}

func (f subscriptionFeed) Hold(bytes int) {
	b := f.s.bus
	f.s.buffer.hold(bytes)
	if bytes > 0 && b.backlogs.bytes.Load() > b.maxBuffered() {
		b.mu.Lock()
		defer b.unlock()
		b.shed()
	}
}
