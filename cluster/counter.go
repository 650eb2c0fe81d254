package cluster

import (
	"context"
	"errors"
	"strconv"

	"github.com/peercache/peercache/internal/node/codec"
)

// Add adds delta to a number and returns the result. The key's owner does it, so any number of
// callers may add to one key at the same time. A key without a value counts as 0.
//
// The number keeps the time to live and the tags that it got with the first Add. So a counter
// with a TTL of a minute counts what happens in a minute, for instance to limit a rate.
//
// The cache must have no Codec of its own. After an ErrUnavailable the number may have changed
// or not.
func Add[V ~int | ~int64](ctx context.Context, c *Cache[V], key string, delta V, opts ...SetOption) (V, error) {
	if _, ok := c.codec.(jsonCodec[V]); !ok {
		return 0, c.unsent(errors.New("cluster: Add needs a cache without a Codec"))
	}
	if err := noCondition(opts); err != nil {
		return 0, c.unsent(err)
	}
	var o writeOp
	if err := c.buildWrite(ctx, codec.KindAdd, key, opts, &o); err != nil {
		return 0, err
	}
	o.write.Delta = int64(delta)
	if err := c.n.write(ctx, &o); err != nil {
		return 0, err
	}
	sum, err := strconv.ParseInt(string(o.answer.Value), 10, 64)
	return V(sum), err
}
