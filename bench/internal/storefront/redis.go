package storefront

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/bytedance/sonic"
	"github.com/jackc/pgx/v5"
	"github.com/redis/rueidis"
)

// redisCache fills Redis after a miss, and deletes after the commit. A race of the two can leave an old value there.
type redisCache struct {
	db         *database
	client     rueidis.Client
	clientSide bool
}

func productKey(id int64) string { return "p:" + decimal(id) }
func pageKey(p page) string      { return "l:" + decimal(p.Category) + "/" + decimal(p.Number) }
func decimal(n int64) string     { return strconv.FormatInt(n, 10) }

func (c *redisCache) get(ctx context.Context, keys ...string) ([]rueidis.RedisMessage, error) {
	if !c.clientSide {
		return c.client.Do(ctx, c.client.B().Mget().Key(keys...).Build()).ToArray()
	}
	commands := make([]rueidis.CacheableTTL, len(keys))
	for i, key := range keys { // a static time to live saves the MULTI, PTTL and EXEC around each GET
		commands[i] = rueidis.CT(c.client.B().Get().Key(key).Cache().ToStaticTTL(), time.Hour)
	}
	values := make([]rueidis.RedisMessage, len(keys))
	for i, result := range c.client.DoMultiCache(ctx, commands...) {
		value, err := result.ToMessage()
		if err != nil && !rueidis.IsRedisNil(err) {
			return nil, err
		}
		values[i] = value
	}
	return values, nil
}

func (c *redisCache) set(ctx context.Context, values map[string]any) error {
	command := c.client.B().Mset().KeyValue()
	for key, value := range values {
		text, err := sonic.ConfigFastest.MarshalToString(value)
		if err != nil {
			return err
		}
		command = command.KeyValue(key, text)
	}
	return c.client.Do(ctx, command.Build()).Error()
}

func decode(value rueidis.RedisMessage, into any) error {
	text, err := value.ToString()
	if err != nil {
		return err
	}
	return sonic.ConfigFastest.UnmarshalFromString(text, into)
}

func (c *redisCache) products(ctx context.Context, ids []int64) ([]Product, error) {
	keys := make([]string, len(ids))
	for i, id := range ids {
		keys[i] = productKey(id)
	}
	values, err := c.get(ctx, keys...)
	if err != nil {
		return nil, err
	}
	list := make([]Product, len(ids))
	var missing []int64
	for i, value := range values {
		if value.IsNil() {
			missing = append(missing, ids[i])
		} else if err := decode(value, &list[i]); err != nil {
			return nil, err
		}
	}
	if len(missing) == 0 {
		return list, nil
	}
	loaded, err := c.db.loadProducts(ctx, missing)
	if err != nil {
		return nil, err
	}
	fill := make(map[string]any, len(loaded))
	for _, p := range loaded {
		list[slices.Index(ids, p.ID)] = p
		fill[productKey(p.ID)] = p
	}
	return list, c.set(ctx, fill)
}

func (c *redisCache) ids(ctx context.Context, p page) (ids []int64, err error) {
	values, err := c.get(ctx, pageKey(p))
	if err != nil {
		return nil, err
	}
	if !values[0].IsNil() {
		err = decode(values[0], &ids)
		return ids, err
	}
	ids, err = c.db.loadIDs(ctx, p)
	if err != nil {
		return nil, err
	}
	return ids, c.set(ctx, map[string]any{pageKey(p): ids})
}

func (c *redisCache) product(ctx context.Context, id int64) (Product, error) {
	return only(c.products(ctx, []int64{id}))
}

func (c *redisCache) list(ctx context.Context, p page) ([]Product, error) {
	ids, err := c.ids(ctx, p)
	if err != nil {
		return nil, err
	}
	return c.products(ctx, ids)
}

func (c *redisCache) preloadPage(ctx context.Context, p page) error {
	_, err := c.ids(ctx, p)
	return err
}

func (c *redisCache) preloadProducts(ctx context.Context, ids []int64) error {
	_, err := c.products(ctx, ids)
	return err
}

func (c *redisCache) commit(ctx context.Context, tx pgx.Tx, id, category int64) error {
	if err := tx.Commit(ctx); err != nil {
		return err
	}
	keys := []string{productKey(id)}
	for number := range int64(pages) {
		keys = append(keys, pageKey(page{category, number}))
	}
	return c.client.Do(ctx, c.client.B().Del().Key(keys...).Build()).Error()
}
