package node

import (
	"context"
	"errors"
	"strconv"

	"github.com/peercache/peercache/internal/node/codec"
)

// Add is documented at cluster.Add.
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
	c.limitLife(key, delta, opts, &o)
	if c.o.Tags != nil { // any of them may be a tag that Options.Tags gives the sum
		o.write.Tags, _ = joinTags(o.namespace, o.write.Tags, o.write.Tags) // buildWrite has checked their number
	}
	o.write.Delta = int64(delta)
	if err := c.n.write(ctx, &o); err != nil {
		return 0, err
	}
	sum, err := strconv.ParseInt(string(o.answer.Value), 10, 64)
	return V(sum), err
}
