package typedcache

import (
	"context"
	"errors"
	"strconv"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/codec"
)

// Add is documented at cluster.Add.
func Add[V ~int | ~int64](ctx context.Context, c *Cache[V], key string, delta V, opts ...SetOption) (V, error) {
	if _, ok := c.codec.(JSONCodec[V]); !ok {
		return 0, c.unsent(errors.New("cluster: Add needs a cache without a Codec"))
	}
	if err := noCondition(opts); err != nil {
		return 0, c.unsent(err)
	}
	var o calls.WriteOp
	if err := c.buildWrite(ctx, codec.KindAdd, key, opts, &o); err != nil {
		return 0, err
	}
	c.limitLife(key, delta, opts, &o)
	if c.o.Tags != nil { // any of them may be a tag that Options.Tags gives the sum
		o.Write.Tags, _ = joinTags(o.Namespace, o.Write.Tags, o.Write.Tags) // buildWrite has checked their number
	}
	o.Write.Delta = int64(delta)
	if err := c.parts.Calls.Write(ctx, &o); err != nil {
		return 0, err
	}
	sum, err := strconv.ParseInt(string(o.Answer.Value), 10, 64)
	return V(sum), err
}
