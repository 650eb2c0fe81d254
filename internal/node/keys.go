package node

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
	return c.page(ctx, cursor, count, nil)
}

// page is KeysPage. With a filter it is a page of KeysWithTag.
func (c *Cache[V]) page(ctx context.Context, cursor uint64, count int, filter *codec.TagFilter) (keys []string, next uint64, err error) {
	ns := c.known()
	l := listing{n: c.n, namespace: ns, filter: filter, count: min(cmp.Or(count, defaultPageKeys), codec.MaxPageKeys)}
	l.timeout = c.readTimeout()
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
		return nil, cursor, failedListing(ctx, ns, err)
	}
	keys = make([]string, len(l.page.Keys))
	for i, k := range l.page.Keys {
		keys[i] = strings.Clone(k.Key) // it would keep an entry or a whole answer in memory
	}
	return keys, uint64(l.page.Next % codec.EndPosition), nil
}

// failedListing counts the error of a listing, if there is one, and returns it.
func failedListing(ctx context.Context, ns *registry.Namespace, err error) error {
	if err != nil && !errors.Is(err, context.Canceled) && !isRetried(ctx, err) {
		countFailedRead(ns, err)
	}
	return err
}
