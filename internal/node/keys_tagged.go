package node

import (
	"context"
	"errors"
	"iter"
	"strings"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/members"
)

// KeysWithTag is documented at cluster.Cache.KeysWithTag.
func (c *Cache[V]) KeysWithTag(ctx context.Context, tag string) iter.Seq2[string, error] {
	return c.keysWithTag(ctx, tag, false)
}

// KeysToShow is KeysWithTag for a caller that deletes none of the keys.
func (c *Cache[V]) KeysToShow(ctx context.Context, tag string) iter.Seq2[string, error] {
	return c.keysWithTag(ctx, tag, true)
}

func (c *Cache[V]) keysWithTag(ctx context.Context, tag string, onlyShown bool) iter.Seq2[string, error] {
	tag = strings.Clone(tag)
	return func(yield func(string, error) bool) {
		ns := c.known()
		ns.Counts.TagListings.Add(1)
		if tag == "" {
			yield("", failedListing(ns, errors.New("cluster: a tag is empty")))
			return
		}
		filter := &codec.TagFilter{Tag: ns.Tag(tag), OrNone: c.o.BackfillTags, OnlyShown: onlyShown}
		eachKey(yield, func(cursor uint64) (keys []string, next uint64, err error) {
			keys, next, err = c.page(ctx, cursor, defaultPageKeys, filter)
			if err == nil && filter.OrNone && len(keys) > 0 {
				keys, err = c.backfill(ctx, keys, filter.Tag)
			}
			return keys, next, err
		})
	}
}

// tagged returns the request for a share.
func (l *listing) tagged(v *members.View, s *share) codec.ListTagged {
	return codec.ListTagged{ListKeys: s.ask, TagFilter: *l.filter, Digest: v.Table.Digest}
}
