package features

import "github.com/redis/go-redis/v9"

// collections are the features that only the Redis protocol has.
var collections = []Feature{
	{Name: "HGET", Size: 100, Unit: Members, onlyReads: true, commands: steps{fillHash, func(c *call) error {
		return c.redis.HGet(c.ctx, c.key, c.member()).Err()
	}}},
	{Name: "HGETALL", Size: 100, Unit: Members, onlyReads: true, commands: steps{fillHash, func(c *call) error {
		fields, err := c.redis.HGetAll(c.ctx, c.key).Result()
		return expect(len(fields), c.size, err)
	}}},
	{Name: "HSET", Size: 100, Unit: Members, commands: steps{fillHash, redisHSet}},
	{Name: "EXPIRE hash", Size: 100, Unit: Members, commands: steps{fillHash, redisExpire}},
	{Name: "HSET, large hash", Size: 300, Unit: Members, commands: steps{fillHash, redisHSet}},
	{Name: "SADD+SREM", Size: 100, Unit: Members, commands: steps{
		func(c *call) error { return c.redis.SAdd(c.ctx, c.key, c.members).Err() },
		then(
			func(c *call) error { return c.redis.SAdd(c.ctx, c.key, c.number).Err() },
			func(c *call) error { return c.redis.SRem(c.ctx, c.key, c.number).Err() }),
	}},
	{Name: "ZINCRBY", Size: 100, Unit: Members, commands: steps{fillSortedSet, func(c *call) error {
		return c.redis.ZIncrBy(c.ctx, c.key, 7, c.member()).Err()
	}}},
	{Name: "ZRANGE", Size: 100, Unit: Members, onlyReads: true, commands: steps{fillSortedSet, func(c *call) error {
		first, err := c.redis.ZRange(c.ctx, c.key, 0, 9).Result()
		return expect(len(first), 10, err)
	}}},
	{Name: "MULTI fills a hash", Size: 10, Unit: Members, commands: steps{call: func(c *call) error {
		p := c.redis.TxPipeline()
		p.Del(c.ctx, c.key)
		for _, field := range c.members {
			p.HSet(c.ctx, c.key, field, field)
		}
		return errOf(p.Exec(c.ctx))
	}}},
	{Name: "Lua fills a hash", Size: 10, Unit: Members, commands: steps{call: func(c *call) error {
		n, err := fillScript.Run(c.ctx, c.redis, []string{c.key}, c.members).Int()
		return expect(n, c.size, err)
	}}},
}

var fillScript = redis.NewScript(`
	redis.call('DEL', KEYS[1])
	for _, field in ipairs(ARGV) do redis.call('HSET', KEYS[1], field, field) end
	return redis.call('HLEN', KEYS[1])`)

func redisHSet(c *call) error { return c.redis.HSet(c.ctx, c.key, c.member(), c.number).Err() }

func fillHash(c *call) error {
	var pairs []string
	for _, field := range c.members {
		pairs = append(pairs, field, field)
	}
	return c.redis.HSet(c.ctx, c.key, pairs).Err()
}

func fillSortedSet(c *call) error {
	var members []redis.Z
	for i, name := range c.members {
		members = append(members, redis.Z{Score: float64(i), Member: name})
	}
	return c.redis.ZAdd(c.ctx, c.key, members...).Err()
}
