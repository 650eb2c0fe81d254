package typedcache

import (
	"context"
	"iter"

	"github.com/peercache/peercache/internal/node/codec"
)

// Keys is documented at cluster.Cache.Keys.
func (c *Cache[V]) Keys(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		eachKey(yield, func(cursor uint64) ([]string, uint64, error) { return c.KeysPage(ctx, cursor, codec.MaxPageKeys) })
	}
}

// eachKey yields the keys of all pages, up to the first error.
func eachKey(yield func(string, error) bool, page func(cursor uint64) (keys []string, next uint64, err error)) {
	for cursor := uint64(0); ; {
		keys, next, err := page(cursor)
		if err != nil {
			yield("", err)
			return
		}
		for _, key := range keys {
			if !yield(key, nil) {
				return
			}
		}
		if cursor = next; cursor == 0 {
			return
		}
	}
}

// KeysPage is documented at cluster.Cache.KeysPage.
func (c *Cache[V]) KeysPage(ctx context.Context, cursor uint64, count int) (keys []string, next uint64, err error) {
	return c.parts.Listings.Page(ctx, c.known(), cursor, count, nil, c.readTimeout())
}
