//go:build long

package redisfront

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestScriptIsAtomicForItsKey(t *testing.T) {
	a, b := startTwo(t, Options{})
	together(a, b, func(c *client, _ int) string {
		for range 50 {
			c.talk(`EVAL return(redis.call('set',KEYS[1],(redis.call('get',KEYS[1])or(0))+1)) 1 k => +OK`)
		}
		return ""
	})
	a.talk("GET k => 100")
}

// In one write with the deletion, the new lock would be an edit of the old one, and keep its tags.
func TestScriptThatDeletesSharesNoWriteWithTheNextValue(t *testing.T) {
	f := startOne(t, Options{})
	if err := f.cache("redis-0").Set(t.Context(), "lock", []byte("old"), cluster.Tags("old")); err != nil {
		t.Fatal(err)
	}
	c := f.dialInMemory()
	c.pipe("EVAL return(redis.call('del',KEYS[1])) 1 lock => :1 \n SET lock new NX EX 9999 => +OK")
	if err := f.cache("redis-0").InvalidateTags(t.Context(), "old"); err != nil {
		t.Fatal(err)
	}
	c.talk("GET lock => new")
}

func TestStoppedScriptIsCounted(t *testing.T) {
	f := startOne(t, Options{})
	f.dial().talk(`
		EVAL return(string.rep('a',2^32)) 0  => -STOPPED the script exceeded its budget…
		EVAL redis.call('get','other') 1 k   => -STOPPED a script may touch only one key…
		EVAL error('its_own') 1 k            => -ERR …`)
	f.expectErrors("script", 2)
}

func TestLimiterThatNamesItsCallsByTheTime(t *testing.T) {
	const limiter = `local t = redis.call("time")
		if redis.call("zcard", KEYS[1]) >= 10 then return 0 end
		redis.call("zadd", KEYS[1], t[1], t[1] .. "." .. t[2])
		return 1`
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		var passed atomic.Int32
		var callers sync.WaitGroup
		for _, n := range s.Cluster(2) {
			f := simulated(s, n)
			defer f.Close()
			for range 50 {
				callers.Go(func() {
					if f.dialOwn().do("EVAL", limiter, "1", "k") == ":1" {
						passed.Add(1)
					}
				})
			}
		}
		if callers.Wait(); passed.Load() != 10 {
			s.T.Errorf("%d calls have passed a limit of 10", passed.Load())
		}
	})
}

// The clock stands still, so only the steps count.
func TestScriptsOfABlockShareABudget(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := withoutListener(t, Options{}).dialOwn()
		run := func(source string, args func(i int) []string) string {
			c.talk("MULTI => +OK")
			for i := range 400 {
				c.expect("EVAL", c.do(append([]string{"EVAL", source}, args(i)...)...), "+QUEUED")
			}
			return c.do("EXEC")
		}
		noKey := func(int) []string { return []string{"0"} }
		ownKey := func(i int) []string { return []string{"1", fmt.Sprint(i)} }
		if got := run("for i = 1, 400000 do end return 7", noKey); !strings.HasPrefix(got, "[:7 :7 -STOPPED") || strings.Count(got, "-STOPPED") != 398 {
			t.Errorf("long scripts without a key get %.200s", got)
		}
		const mostAtOnce = 8
		if got := run("while true do end", ownKey); strings.Count(got, "another script of the block") < 400-mostAtOnce {
			t.Errorf("endless scripts on many keys get %.200s", got)
		}
		if got := run("for i = 1, 6000 do end return 7", ownKey); strings.Contains(got, "STOPPED") {
			t.Errorf("scripts on many keys, each far below its budget, get %.200s", got)
		}
		c.expect("short scripts in the next block", run("return 7", noKey), "["+strings.Repeat(":7 ", 399)+":7]")
	})
}

// The scripts of these tests have no spaces, so that each is one argument.
const increment = `return(redis.call('incr',KEYS[1]))`

func TestScripts(t *testing.T) {
	sha := fmt.Sprintf("%x", sha1.Sum([]byte(increment)))
	everyWay(t, patterns(t, "s:*=s,keep-deleted=10m"), `
		EVALSHA `+sha+` 1 k         => -NOSCRIPT …
		SCRIPT LOAD `+increment+`   => `+sha+`
		SCRIPT EXISTS `+sha+` none  => [:1 :0]
		SET k 1 EX 99999            => +OK
		EVALSHA `+sha+` 1 k         => :2
		EVALSHA_RO `+sha+` 1 k      => -ERR …
		EVAL_RO return(redis.call('ttl',KEYS[1])) 1 k => :99…
		EVAL return(ARGV[1]) 0 a    => a
		EVAL redis.call('del',KEYS[1])redis.call('del',KEYS[2]) 2 k l => -STOPPED …
		EVAL repeat(redis.call)('del',KEYS[1])until(false) 1 k => -STOPPED …
		EVAL return(string.rep('a',2^32)) 1 k => -STOPPED …
		GET k                       => 2
		MULTI                       => +OK
		SET k 5                     => +QUEUED
		EVALSHA `+sha+` 1 k         => +QUEUED
		EVAL return(1) 0            => +QUEUED
		GET k                       => +QUEUED
		EXEC                        => [+OK :6 :1 6]
		DEL s:k                     => :0
		EVALSHA `+sha+` 1 s:k       => -DELETED …
		SCRIPT FLUSH                => +OK
		EVALSHA `+sha+` 1 k         => -NOSCRIPT …`)
}
