package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/registry"
)

// defaultPageKeys is the count of a KeysPage that names none.
const defaultPageKeys = 1000

// Keys lists the keys that have a value, over the whole cluster and in no useful order. It gets them
// page by page, with the promises of KeysPage. The loop may call the cache, also to delete keys. After
// an error the list is incomplete, and the loop ends.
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
// If a member does not answer in time, or this node is below Config.Fence, the error is an
// ErrUnavailable. If a member is too old to list keys, it is an errors.ErrUnsupported. After an error,
// next is the cursor that was given, so the call can be repeated.
func (c *Cache[V]) KeysPage(ctx context.Context, cursor uint64, count int) (keys []string, next uint64, err error) {
	return c.page(ctx, cursor, count, nil)
}

// page is KeysPage. With a filter it is a page of KeysWithTag.
func (c *Cache[V]) page(ctx context.Context, cursor uint64, count int, filter *codec.TagFilter) (keys []string, next uint64, err error) {
	ns := c.known()
	l := listing{n: c.n, namespace: ns, filter: filter, count: min(cmp.Or(count, defaultPageKeys), codec.MaxPageKeys)}
	ctx, end := c.n.observe(ctx, StepCall, codec.KindName(l.kind()), ns.Name)
	l.page.Next = codec.Position(cursor)
	switch {
	case l.page.Next >= codec.EndPosition:
		err = fmt.Errorf("cluster: the cursor is %d: it must be 0 or come from KeysPage, which returns none from 2^48 on", cursor)
	case count < 0:
		err = fmt.Errorf("cluster: the count of keys is %d: it must not be negative", count)
	default:
		err = l.fill(ctx)
	}
	end.with(err)
	if err != nil {
		return nil, cursor, failedListing(ns, err)
	}
	keys = make([]string, len(l.page.Keys))
	for i, k := range l.page.Keys {
		keys[i] = strings.Clone(k.Key) // it would keep an entry or a whole answer in memory
	}
	return keys, uint64(l.page.Next % codec.EndPosition), nil
}

// failedListing counts the error of a listing, if there is one, and returns it.
func failedListing(ns *registry.Namespace, err error) error {
	if err != nil && !errors.Is(err, context.Canceled) {
		ns.Counts.FailedReads.Add(1)
	}
	return err
}
