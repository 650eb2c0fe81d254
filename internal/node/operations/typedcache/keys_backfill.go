package typedcache

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/operations/listing"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/protocol"
)

// backfillsAtATime is how many untagged values a listing tags concurrently. It is low, so that other calls get through.
const backfillsAtATime = 16

// backfill gives tags to the values of a page that have none, and returns the keys that have the tag then.
func (c *Core) backfill(ctx context.Context, keys []string, tag uint64) ([]string, error) {
	has := make([]bool, len(keys))
	g, ctx := errgroup.WithContext(ctx) // its goroutines end with their calls, which have a deadline
	g.SetLimit(backfillsAtATime)
	for i, key := range keys {
		g.Go(func() error {
			tags, err := c.backfillKey(ctx, key)
			has[i] = slices.Contains(tags, tag)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	var tagged []string
	for i, key := range keys {
		if has[i] {
			tagged = append(tagged, key)
		}
	}
	return tagged, nil
}

// backfillKey returns the tags of a key's value, after it has tagged a value that had none.
//
// If the owner has no value, another member may still have a copy. Nothing tells which
// tags that should have, so it is deleted.
func (c *Core) backfillKey(ctx context.Context, key string) ([]uint64, error) {
	ctx, cancel := requestctx.WithTimeout(ctx, c.parts.RequestTimeout+c.parts.Gate.TimeoutWith(ctx, c.callWait()))
	defer cancel()
	for { // repeats if another write of the key has come in between
		var f calls.Found
		ns := c.known()
		tags, err := c.parts.Calls.ReadWhole(ctx, ns, ns.Hasher.Hash(key), key, &f)
		switch {
		case err == nil && len(tags) == 0:
			return c.addTags(ctx, key, &f)
		case !failure.IsMiss(err):
			return tags, listing.FailedListing(ctx, ns, err)
		}
		miss, _ := c.item(Value{}, &f, err)
		if err := c.DeleteIf(ctx, key, miss.Version); !errors.Is(err, failure.ErrChanged) {
			return nil, err
		}
	}
}

// addTags stores the bytes of a value again, with the same expiry and with the tags of Options.Tags. It returns
// these tags even if another write came first, because the key had that value during the listing.
func (c *Core) addTags(ctx context.Context, key string, f *calls.Found) ([]uint64, error) {
	v, err := c.values.decode(slices.Clone(f.Value))
	if err != nil {
		c.CountUndecodable(errNoTags)
		return nil, nil
	}
	var o calls.WriteOp
	if err := c.buildWrite(ctx, codec.KindSet, key, []SetOption{Tags(c.o.Tags(key, v)...)}, &o); err != nil || len(o.Write.Tags) == 0 {
		return nil, err
	}
	w := &o.Write
	w.Value, w.TTL, w.KeepsExpiry = f.Value, 0, true
	w.If = protocol.UnchangedSince(protocol.Basis{Entry: f.Version})
	if f.Expires != 0 {
		w.TTL = max(f.Expires-c.parts.Clock.Uptime(), 1)
	}
	tags := w.Tags
	switch err := c.parts.Calls.Write(ctx, &o); {
	case err == nil:
		o.Namespace.Counts.TagsBackfilled.Add(1)
	case !errors.Is(err, failure.ErrChanged):
		return nil, err
	}
	return tags, nil
}

// errNoTags replaces the error of a Codec, which may have a part of the value.
var errNoTags = errors.New("cluster: a value without tags cannot be decoded, so it gets none")
