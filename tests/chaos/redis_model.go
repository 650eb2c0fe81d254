package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/tests/chaos/call"
)

// redisKey knows what one key must hold. Its owner is its only caller, and sends one command at a time.
type redisKey struct {
	name    string
	kind    string            // "string", "counter", "hash", "set" or "sorted set"
	items   map[string]string // a string or counter has the field "", and the members of a set have no values; empty if the key is gone
	expires bool
}

// newRedisKeys returns keys of each kind, in the default cache and in that of a pattern.
func newRedisKeys(owner string, kinds []string, count int) (list []*redisKey) {
	for i := range count {
		kind := kinds[i/2%len(kinds)]
		prefix := []string{"", call.RedisPrefix}[i%2]
		list = append(list, &redisKey{name: fmt.Sprint(prefix, owner, ":", kind, ":", i), kind: kind, items: map[string]string{}})
	}
	return list
}

// change sends a random command that changes the key.
func (k *redisKey) change(c redis.Conn, rng *rand.Rand) (err error) {
	field, value := fmt.Sprint("field\x00\xff", rng.IntN(20)), fmt.Sprint("value\x00\xff", rng.Uint64())
	switch draw := rng.IntN(20); {
	case draw == 0:
		_, err = c.Do("DEL", k.name)
		clear(k.items)
	case draw == 1:
		_, err = c.Do("EXPIRE", k.name, 3600)
		k.expires = true
	case k.kind == "string":
		_, err = c.Do("SET", k.name, value)
		k.items[""], k.expires = value, false
	case k.kind == "counter":
		count, _ := strconv.Atoi(k.items[""]) // 0 if the key is gone
		_, err = c.Do("INCRBY", k.name, draw)
		k.items[""] = strconv.Itoa(count + draw)
	case draw < 6:
		_, err = c.Do(map[string]string{"hash": "HDEL", "set": "SREM", "sorted set": "ZREM"}[k.kind], k.name, field)
		delete(k.items, field)
	case k.kind == "hash":
		_, err = c.Do("HSET", k.name, field, value)
		k.items[field] = value
	case k.kind == "sorted set":
		score := fmt.Sprint(rng.IntN(2000)-1000, ".5")
		_, err = c.Do("ZADD", k.name, score, field)
		k.items[field] = score
	default:
		_, err = c.Do("SADD", k.name, field)
		k.items[field] = ""
	}
	k.expires = k.expires && len(k.items) > 0
	return err
}

// audit reads the key, and returns an errLost or an errWrong unless it is whole.
func (k *redisKey) audit(c redis.Conn) error {
	got, err := k.read(c)
	if err != nil {
		return err
	}
	ttl, err := redis.Int(c.Do("TTL", k.name))
	switch {
	case err != nil:
		return err
	case len(got) == 0 && len(k.items) > 0:
		return fmt.Errorf("%w: the %s %s", errLost, k.kind, k.name)
	case !maps.Equal(got, k.items):
		return fmt.Errorf("%w: the %s %s has %q, want %q", errWrong, k.kind, k.name, got, k.items)
	case ttl > 0 != k.expires:
		return fmt.Errorf("%w: %s has the TTL %d, and it is %v that it expires", errWrong, k.name, ttl, k.expires)
	}
	return nil
}

func (k *redisKey) read(c redis.Conn) (map[string]string, error) {
	switch k.kind {
	case "hash":
		return redis.StringMap(c.Do("HGETALL", k.name))
	case "sorted set":
		return redis.StringMap(c.Do("ZRANGE", k.name, 0, -1, "WITHSCORES"))
	case "set":
		members, err := redis.Strings(c.Do("SMEMBERS", k.name))
		got := map[string]string{}
		for _, member := range members {
			got[member] = ""
		}
		return got, err
	}
	reply, err := c.Do("GET", k.name)
	if value, ok := reply.([]byte); ok {
		return map[string]string{"": string(value)}, nil
	}
	return nil, err
}
