package compat

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Only the lock keeps the rate limiter's count right.
func TestSymfony(t *testing.T) {
	t.Parallel()
	need(t, "install the Debian packages php-redis, php-symfony-cache, php-symfony-lock and php-symfony-rate-limiter", "php", "-r",
		`foreach (["Cache", "Lock", "RateLimiter"] as $c) require "Symfony/Component/$c/autoload.php"; new Redis();`)
	p := startPair(t)
	const script = "php/symfony.php"
	p.expect(t, "ok", "php", script, "locks")
	for _, policy := range []string{"fixed_window", "sliding_window", "token_bucket"} {
		var accepted atomic.Int64
		var workers sync.WaitGroup
		for _, node := range []string{"REDIS_A", "REDIS_B", "REDIS_A", "REDIS_B"} {
			workers.Go(func() {
				n, _ := strconv.ParseInt(p.run(t, "php", script, "consume", node, policy), 10, 64)
				accepted.Add(n)
			})
		}
		workers.Wait()
		if accepted.Load() != 25 {
			t.Errorf("%s has accepted %d of 40 requests, want 25", policy, accepted.Load())
		}
	}
}

// Laravel adds a key to its tag with ZADD, and Vendure with a script in a block. At the limit, phpredis must
// throw, and the block must have an error among its replies.
func TestFullTagFailsLoudly(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	need(t, "install the Debian packages php-cli and php-redis", "php", "--ri", "redis")
	p := startPair(t)
	do(t, database(t, p.a, 0), "ZADD", "tag", 1, strings.Repeat("x", 1<<20-20))
	p.expect(t, "TOOLARGE", "php", "php/errors.php", "REDIS_B", "tag")
	c, err := dial(p.b, 2)
	check(t, err)
	defer c.Close()
	add := eval("redis.call('zadd', KEYS[1], 2, 'page')", "tag")
	replies, err := c.send(append(append(lines("MULTI", "SET page v"), add...), lines("EXEC", "ZCARD tag")...)...)
	check(t, err)
	if got := fmt.Sprint(replies[3:]); !strings.HasPrefix(got, "[*[+OK -TOOLARGE ") || !strings.HasSuffix(got, "] :1]") {
		t.Errorf("the block gets %s", got)
	}
}
