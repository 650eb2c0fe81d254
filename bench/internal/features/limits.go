package features

import (
	"strconv"

	"github.com/go-redis/redis_rate/v10"
)

// A key may pass so often in an hour. The fill uses up the tight limit, and no run reaches the wide one.
const tightLimit, wideLimit = 1, 1_000_000

// Limits compare package ratelimit with redis_rate. They also have a table of their own.
var Limits = []Feature{
	{Name: "Rate limit, 90% refused", Size: 240, Unit: Stored, Turns: 5, onlyReads: true, native: flood(allow), recipe: flood(redisAllow)},
	{Name: "Rate limit, all pass", Size: 240, Unit: Stored, Turns: 5, native: steps{call: allow(wideLimit, true)}, recipe: steps{call: redisAllow(wideLimit, true)}},
}

// flood asks nine times for keys that have used up their limit, and then once for one that has not.
func flood(ask func(limit int, passes bool) op) steps {
	refused, passed := ask(tightLimit, false), ask(wideLimit, true)
	return steps{ask(tightLimit, true), func(c *call) error {
		if c.number%10 == 9 {
			return passed(c)
		}
		return refused(c)
	}}
}

func allow(limit int, passes bool) op {
	return func(c *call) error {
		limiter := c.wide
		if limit == tightLimit {
			limiter = c.tight
		}
		result, err := limiter.Allow(c.ctx, c.key)
		return expect(result.Allowed, passes, err)
	}
}

func redisAllow(limit int, passes bool) op {
	prefix := strconv.Itoa(limit) + ":"
	return func(c *call) error {
		result, err := redis_rate.NewLimiter(c.redis).Allow(c.ctx, prefix+c.key, redis_rate.PerHour(limit))
		return expect(err == nil && result.Allowed > 0, passes, err)
	}
}
