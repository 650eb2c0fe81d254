package features

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/bytedance/sonic"
	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/cluster"
)

const (
	ttl       = time.Hour
	cachePath = "/v1/caches/values"
)

var singleKeys = []Feature{
	{Name: "Get", Size: 400, Unit: Bytes, onlyReads: true, native: steps{set, get}, commands: steps{redisSet, redisGet}, web: steps{httpSet, httpGet}},
	{Name: "Set", Size: 400, Unit: Bytes, native: steps{call: set}, commands: steps{call: redisSet}, web: steps{call: httpSet}},
	{
		Name: "Set+Delete", Size: 400, Unit: Bytes,
		native:   steps{call: then(set, func(c *call) error { return c.values.Delete(c.ctx, c.key) })},
		commands: steps{call: then(redisSet, redisDelete)},
		web:      steps{call: then(httpSet, func(c *call) error { return errOf(c.request(http.MethodDelete, cachePath+"/"+c.key, nil)) })},
	},
	{
		Name: "Get miss", Size: 240, Unit: Stored,
		native:   steps{call: func(c *call) error { return expect(cluster.IsMiss(get(c)), true, nil) }},
		commands: steps{call: func(c *call) error { return expect(redisGet(c), error(redis.Nil), nil) }},
		web:      steps{call: func(c *call) error { return expect(httpGet(c), error(statusError(http.StatusNotFound)), nil) }},
	},
	typedHit(Feature{Name: "Get struct", Size: 10, Unit: Members}, func(c *call) *cluster.Cache[profile] { return c.structs }, newProfile),
	typedHit(Feature{Name: "Get session", Size: 400, Unit: Bytes}, func(c *call) *cluster.Cache[visit] { return c.visits }, newVisit),
	typedHit(Feature{Name: "Get product", Size: 100, Unit: Members}, func(c *call) *cluster.Cache[article] { return c.articles }, newArticle),
	{
		Name: "Touch", Size: 400, Unit: Bytes,
		native:   steps{set, func(c *call) error { return c.values.Touch(c.ctx, c.key, ttl) }},
		commands: steps{redisSet, redisExpire},
	},
	{
		Name: "Add, INCR", Size: 240, Unit: Stored,
		native:   steps{call: func(c *call) error { return errOf(cluster.Add(c.ctx, c.counters, c.key, 1)) }},
		commands: steps{call: func(c *call) error { return c.redis.Incr(c.ctx, c.key).Err() }},
	},
	{
		Name: "Update, WATCH", Size: 400, Unit: Bytes,
		native: steps{set, func(c *call) error {
			return errOf(c.values.Update(c.ctx, c.key, func([]byte, bool) ([]byte, error) { return c.value, nil }))
		}},
		commands: steps{redisSet, redisUpdate},
	},
	{
		Name: "Delete+GetOrLoad", Size: 400, Unit: Bytes,
		native: steps{call: then(func(c *call) error { return c.loaded.Delete(c.ctx, c.key) }, func(c *call) error {
			value, err := c.loaded.GetOrLoad(c.ctx, c.key, func(context.Context) ([]byte, error) { return c.value, nil })
			return expect(len(value), len(c.value), err)
		})},
		recipe: steps{call: then(redisDelete, func(c *call) error {
			if err := redisGet(c); !errors.Is(err, redis.Nil) {
				return err
			}
			return redisSet(c)
		})},
	},
	{
		Name: "Wait for a Set", Size: 400, Unit: Bytes,
		native: steps{set, func(c *call) error {
			item, err := c.values.Read(c.ctx, c.key)
			if err != nil {
				return err
			}
			written := make(chan error, 1)
			go func() { written <- set(c) }() // ends with the write's timeout
			_, err = c.values.Wait(c.ctx, c.key, item.Version)
			return errors.Join(err, <-written)
		}},
	},
}

var manyKeys = []Feature{
	{
		Name: "GetMany, MGET", Size: 100, Unit: Keys, onlyReads: true,
		native: steps{set, func(c *call) error {
			found, err := c.values.GetMany(c.ctx, c.batch())
			return expect(len(found), c.size, err)
		}},
		commands: steps{redisSet, func(c *call) error {
			found, err := c.redis.MGet(c.ctx, c.batch()...).Result()
			return expect(err == nil && found[c.size-1] != nil, true, err)
		}},
		web: steps{httpSet, func(c *call) error {
			keys, _ := json.Marshal(c.batch()) // strings always have JSON
			body, err := c.request(http.MethodPost, cachePath, keys)
			var found map[string][]byte
			err = errors.Join(err, sonic.Unmarshal(body, &found))
			return expect(len(found), c.size, err)
		}},
	},
	{Name: "SetMany, MSET", Size: 100, Unit: Keys, native: steps{call: setMany}, commands: steps{call: redisSetMany}},
	{
		Name: "SetMany+Delete", Size: 100, Unit: Keys,
		native:   steps{call: then(setMany, func(c *call) error { return c.values.Delete(c.ctx, c.batch()...) })},
		commands: steps{call: then(redisSetMany, redisDeleteMany)},
	},
	{
		Name: "Pipelined INCR", Size: 100, Unit: Keys,
		commands: steps{call: func(c *call) error {
			p := c.redis.Pipeline()
			for _, key := range c.batch() {
				p.Incr(c.ctx, key)
			}
			return errOf(p.Exec(c.ctx))
		}},
	},
	{
		Name: "Change", Size: 2, Unit: Keys,
		native: steps{call: func(c *call) error { return c.loaded.Change(c.ctx, commit, c.batch()...) }},
		recipe: steps{call: redisDeleteMany},
	},
	{
		Name: "Set+InvalidateTags", Size: 10, Unit: Keys,
		native: steps{call: then(
			eachKey(func(c *call) error { return c.values.Set(c.ctx, c.key, c.value, cluster.Tags(c.tag())) }),
			func(c *call) error { return c.values.InvalidateTags(c.ctx, c.tag()) })},
		recipe: steps{call: then(
			eachKey(func(c *call) error {
				p := c.redis.Pipeline()
				p.Set(c.ctx, c.key, c.value, ttl)
				p.SAdd(c.ctx, c.tag(), c.key)
				return errOf(p.Exec(c.ctx))
			}),
			func(c *call) error {
				keys, err := c.redis.SMembers(c.ctx, c.tag()).Result()
				return errors.Join(err, c.redis.Del(c.ctx, append(keys, c.tag())...).Err())
			})},
	},
	{
		Name: "Set+Clear", Size: 10, Unit: Keys,
		native:   steps{call: then(eachKey(set), func(c *call) error { return c.values.Clear(c.ctx) })},
		commands: steps{call: then(eachKey(redisSet), func(c *call) error { return c.redis.FlushDB(c.ctx).Err() })},
		web:      steps{call: then(eachKey(httpSet), httpClear)},
	},
	{
		Name: "KeysWithTag", Size: 100, Unit: Listed,
		native: steps{
			func(c *call) error { return c.values.Set(c.ctx, c.key, c.value, cluster.Tags("all")) },
			func(c *call) error {
				n, err := count(c.values.KeysWithTag(c.ctx, "all"))
				return expect(n, c.size, err)
			},
		},
		recipe: steps{
			func(c *call) error { return c.redis.SAdd(c.ctx, "all", c.key).Err() },
			func(c *call) error { return c.expectAll(c.redis.SMembers(c.ctx, "all").Result()) },
		},
	},
	{
		Name: "Keys, KEYS", Size: 500, Unit: Listed,
		native: steps{set, func(c *call) error {
			n, err := count(c.values.Keys(c.ctx))
			return expect(n, c.size, err)
		}},
		commands: steps{redisSet, func(c *call) error { return c.expectAll(c.redis.Keys(c.ctx, "*").Result()) }},
	},
	{
		Name: "Whole SCAN", Size: 500, Unit: Listed,
		commands: steps{redisSet, func(c *call) error {
			n, scan := 0, c.redis.Scan(c.ctx, 0, "", 100).Iterator()
			for range scan.Vals(c.ctx) {
				n++
			}
			return expect(n >= c.size, true, scan.Err()) // Redis may repeat a key
		}},
	},
	{
		Name: "DBSIZE", Size: 500, Unit: Listed,
		commands: steps{redisSet, func(c *call) error {
			n, err := c.redis.DBSize(c.ctx).Result()
			return expect(int(n), c.size, err)
		}},
	},
}

// tag is one that no other replica uses.
func (c *call) tag() string { return c.node.Name() + c.keys[c.first] }

func (c *call) expectAll(list []string, err error) error { return expect(len(list), c.size, err) }

func commit(context.Context) error { return nil }

func set(c *call) error { return c.values.Set(c.ctx, c.key, c.value) }

func get(c *call) error {
	value, err := c.values.Get(c.ctx, c.key)
	return expect(len(value), len(c.value), err)
}

func setMany(c *call) error {
	writes := make([]cluster.Write[[]byte], c.size)
	for i, key := range c.batch() {
		writes[i].Key, writes[i].Value = key, c.value
	}
	return c.values.SetMany(c.ctx, writes)
}

func redisSet(c *call) error        { return c.redis.Set(c.ctx, c.key, c.value, ttl).Err() }
func redisDelete(c *call) error     { return c.redis.Del(c.ctx, c.key).Err() }
func redisDeleteMany(c *call) error { return c.redis.Del(c.ctx, c.batch()...).Err() }

func redisGet(c *call) error {
	value, err := c.redis.Get(c.ctx, c.key).Bytes()
	return expect(len(value), len(c.value), err)
}

func redisExpire(c *call) error {
	found, err := c.redis.Expire(c.ctx, c.key, ttl).Result()
	return expect(found, true, err)
}

func redisSetMany(c *call) error {
	pairs, value := make([]any, 0, 2*c.size), any(c.value)
	for _, key := range c.batch() {
		pairs = append(pairs, key, value)
	}
	return c.redis.MSet(c.ctx, pairs...).Err()
}

func redisUpdate(c *call) error {
	update := func(tx *redis.Tx) error {
		if err := tx.Get(c.ctx, c.key).Err(); err != nil {
			return err
		}
		return errOf(tx.TxPipelined(c.ctx, func(p redis.Pipeliner) error { return p.Set(c.ctx, c.key, c.value, ttl).Err() }))
	}
	for {
		if err := c.redis.Watch(c.ctx, update, c.key); !errors.Is(err, redis.TxFailedErr) {
			return err
		}
	}
}

func httpSet(c *call) error {
	return errOf(c.request(http.MethodPut, cachePath+"/"+c.key+"?ttl=1h", c.value))
}

func httpGet(c *call) error {
	value, err := c.request(http.MethodGet, cachePath+"/"+c.key, nil)
	return expect(len(value), len(c.value), err)
}

func httpClear(c *call) error { return errOf(c.request(http.MethodDelete, cachePath, nil)) }
