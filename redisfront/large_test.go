//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/cluster"
)

func TestRefusedOverwriteDropsTheOldValue(t *testing.T) {
	nodes := startNodes(t, 2, func(c *cluster.Config) { c.MaxValue = 2000 })
	o := patterns(t, "s:*=s,keep-deleted=1m")
	o.MaxCommand = 64 << 10
	a, b := serve(t, nodes[0], o).dial(), serve(t, nodes[1], o).dial()
	for _, size := range []int{2001, o.MaxCommand + 1} { // the server skips the second command
		value := strings.Repeat("v", size)
		for command, after := range map[string]string{
			"SET K V": "nil", "SET K V EX 100": "nil", "SET K V XX": "nil", "SET K V GET": "nil", "SET K V KEEPTTL": "nil",
			"SETEX K 100 V": "nil", "PSETEX K 100000 V": "nil", "GETSET K V": "nil", "MSET other v K V": "nil", "MSET other V K V": "nil",
			"APPEND K V": "old", "SETRANGE K 0 V": "old", "EVAL redis.call('set',KEYS[1],ARGV[1]) 1 K V": "old",
		} {
			for _, key := range []string{"k", "s:k"} { // keep-deleted must not refuse the next SET
				a.talk("SET " + key + " old => +OK")
				b.talk("GET " + key + " => old")
				a.talk(strings.ReplaceAll(strings.ReplaceAll(command+" ", " K ", " "+key+" "), " V ", " "+value+" ") + "=> -TOOLARGE …")
				for _, c := range []*client{b, a} { // one has the key, and the other its backup
					c.expect(fmt.Sprint(command, " with ", size, " bytes"), c.do("GET", key), after)
				}
			}
		}
	}
	large := strings.Repeat("v", 2001)
	a.pipe(`
		SET k old => +OK
		SET k ` + large + ` NX => nil
		SET k ` + strings.Repeat("v", o.MaxCommand) + ` NX => -TOOLARGE …
		HSET h f old => :1
		HSET h f ` + large + ` => -TOOLARGE …
		GET k => old
		HGET h f => old
		MULTI => +OK
		SET k ` + large + ` => +QUEUED
		EXPIRE k 100 => +QUEUED
		EXEC => [-TOOLARGE … -TOOLARGE …]
		GET k => nil`)
}

// Session stores send EXPIRE with each request, so one may arrive while the value is dropped.
func TestExpireDoesNotKeepADroppedValue(t *testing.T) {
	f := serve(t, startNodes(t, 1, func(c *cluster.Config) { c.MaxValue = 2000 })[0], Options{})
	c, other := f.dial(), f.dial()
	var done atomic.Bool
	var expires sync.WaitGroup
	expires.Go(func() {
		for !done.Load() && !t.Failed() {
			other.do("EXPIRE", "k", "100")
		}
	})
	for i := 0; i < 200 && !t.Failed(); i++ {
		c.talk("SET k old => +OK \n SET k " + strings.Repeat("v", 2001) + " => -TOOLARGE … \n GET k => nil")
	}
	done.Store(true)
	expires.Wait()
}

func TestErrorForAHugeValueNamesTheRealLimit(t *testing.T) {
	f := startOne(t, Options{})
	c, huge := f.dial(), strings.Repeat("v", 17<<20)
	c.talk(`
		SET k old => +OK
		APPEND k ` + huge + ` => -TOOLARGE …1048576…
		SETRANGE k 17000000 v => -TOOLARGE …1048576…
		HSET h f ` + huge + ` => -TOOLARGE …1048576…
		EVAL redis.call('set','k','new')redis.call('setrange','k',17000000,'v') 1 k => -TOOLARGE …1048576…
		GET k => old
		SET k ` + huge + ` => -TOOLARGE …1048576…
		GET k => nil`)
	f.expectErrors("too_large", 5)
}

func TestManyLargeValuesDoNotOverloadIdleNodes(t *testing.T) {
	nodes := startNodes(t, 2, func(c *cluster.Config) { c.Memory, c.MaxValue = 32<<20, 512<<10 })
	f, value := serve(t, nodes[0], Options{}), strings.Repeat("v", 512<<10-1)
	c, mset, appends := f.dial(), []string{"MSET"}, ""
	for i := range 24 {
		mset = append(mset, fmt.Sprint("k", i), value)
		appends += fmt.Sprintf("APPEND k%d v => :524288\n", i)
	}
	c.expect("MSET", c.do(mset...), "+OK")
	c.pipe(appends)
	var clients sync.WaitGroup
	for i := range 24 {
		c := f.dial()
		clients.Go(func() { c.expect("one of many clients", c.do("SET", fmt.Sprint("k", i), value), "+OK") })
	}
	clients.Wait()
	if s := f.cache("redis-0").Stats(); s.FailedWrites != 0 {
		t.Errorf("%d writes count as failed", s.FailedWrites)
	}
}

// The cache keeps a long value without a copy, and the next command overwrites the read buffer.
func TestEditedValueIsNoPartOfTheReadBuffer(t *testing.T) {
	c := startOne(t, Options{}).dial()
	for _, size := range []int{100, 3000, 12_000, 100_000} {
		mine, next := strings.Repeat("m", size), strings.Repeat("n", size)
		c.talk("SET a " + mine + " KEEPTTL => +OK \n SET b " + next + " KEEPTTL => +OK \n GET a => " + mine)
		c.talk("HSET h f " + mine + " => :… \n HSET g f " + next + " => :… \n HGET h f => " + mine)
	}
}
