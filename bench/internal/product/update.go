package product

import (
	"context"
	"errors"
	"strconv"

	"github.com/bradfitz/gomemcache/memcache"
	"github.com/redis/go-redis/v9"
)

// updateRedis is the optimistic transaction of go-redis's documentation. It waits for the replicas on
// the connection that has written.
func updateRedis(ctx context.Context, c *redis.Client, key string, replicas int) (sum int64, err error) {
	attempt := func(tx *redis.Tx) error {
		old, err := tx.Get(ctx, key).Int64()
		if err != nil && !errors.Is(err, redis.Nil) {
			return err
		}
		sum = old + 1
		_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, key, sum, 0).Err() })
		if err != nil || replicas == 0 {
			return err
		}
		n, err := tx.Wait(ctx, replicas, waitFor).Result()
		return copies(n, replicas, err)
	}
	for {
		if err := c.Watch(ctx, attempt, key); !errors.Is(err, redis.TxFailedErr) {
			return sum, err
		}
	}
}

// updateMemcached repeats gets and cas until no other caller comes between them.
func updateMemcached(ctx context.Context, c *memcache.Client, key string) (int64, error) {
	for ctx.Err() == nil {
		write := c.CompareAndSwap
		item, err := c.Get(key)
		if errors.Is(err, memcache.ErrCacheMiss) {
			item, write = &memcache.Item{Key: key, Value: []byte("0")}, c.Add
		} else if err != nil {
			return 0, err
		}
		old, err := strconv.ParseInt(string(item.Value), 10, 64)
		if err != nil {
			return 0, err
		}
		item.Value = strconv.AppendInt(nil, old+1, 10)
		if err := write(item); !errors.Is(err, memcache.ErrCASConflict) && !errors.Is(err, memcache.ErrNotStored) {
			return old + 1, err
		}
	}
	return 0, ctx.Err()
}
