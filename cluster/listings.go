package cluster

import (
	"context"
	"iter"
	"time"

	"github.com/peercache/peercache/internal/node"
)

// Keys lists the keys that have a value, over the whole cluster and in no useful order. It gets them
// page by page, with the promises of KeysPage. The loop may call the cache, also to delete keys. After
// an error the list is incomplete, and the loop ends.
//
// A listing asks every member, and takes longer the more entries all caches hold. Just after a partition or a pause,
// it may include deleted keys.
func (c *Cache[V]) Keys(ctx context.Context) iter.Seq2[string, error] {
	return c.cache.Core().Keys(ctx)
}

// KeysPage returns some keys that have a value, and the cursor of the next page. The first cursor
// is 0, and the list ends when next is 0 again. A page before that may be short, or even empty. A
// cursor is below 2^48, works on any node, and never expires.
//
// The pages have each key exactly once that has a value from the first call to the last. That holds
// while members join, leave and crash. A key that is set or removed meanwhile is listed once or not at
// all. A listing sends no values, runs no loader, and does not count as a use of the entries.
// It includes a key that its owner has evicted, while a backup or a near copy has the value. So a
// loop that deletes the listed keys leaves no copy behind.
//
// A page has at most count keys: 1,000 if count is 0, and never over 10,000 or 1 MiB. Only keys whose
// hashes agree in 48 bits can exceed that, because they stay together.
//
// If a member does not answer in time, if only silent members have some keys (see Config.Patience), or if
// this node is below Config.Fence, the error is an ErrUnavailable.
// If a member is too old to list keys, it is an errors.ErrUnsupported. After an error,
// next is the cursor that was given, so the call can be repeated.
func (c *Cache[V]) KeysPage(ctx context.Context, cursor uint64, count int) (keys []string, next uint64, err error) {
	return c.cache.Core().KeysPage(ctx, cursor, count)
}

// KeysWithTag lists the keys whose values have a tag, with the promises and the errors of Keys. Every
// member is asked. The first call for a cache makes each build an index of its tags, and later calls are quick.
//
// A loop that deletes the listed keys leaves no copy behind. Unlike InvalidateTags, the loop can spare
// a key, and Options.KeepDeleted refuses no new key afterwards. For that, a node that is late with its
// data directory leaves out the entries with this tag that the listing has not found. After Config.Patience, the loop misses a key that only
// a paused member has, or one behind a partition. InvalidateTags and the session stores reach those too.
//
// For values that were stored without tags, see Options.BackfillTags.
func (c *Cache[V]) KeysWithTag(ctx context.Context, tag string) iter.Seq2[string, error] {
	return c.cache.Core().KeysWithTag(ctx, tag)
}

// KeyCount says how many keys a cache has in the whole cluster. Backups and near copies do not count.
type KeyCount struct {
	Keys     int
	Expiring int           // the keys with a time to live
	MeanTTL  time.Duration // what these have left on average
}

// CountKeys returns a count for each of the named caches, of which there may be 1,024. It lists no key, so it
// is cheap however many there are. On a node with over 16,384 entries, a key may count for up to 32 s after it has
// expired or its tag was invalidated.
//
// A slot's last backup counts for a silent owner. If nobody counts a slot, CountKeys returns ErrUnavailable and no counts.
func (n *Node) CountKeys(ctx context.Context, caches ...string) ([]KeyCount, error) {
	counted, err := node.Of(n).Listings.CountKeys(ctx, caches...)
	if err != nil {
		return nil, err
	}
	counts := make([]KeyCount, len(counted))
	for i, count := range counted {
		counts[i] = KeyCount(count)
	}
	return counts, nil
}
