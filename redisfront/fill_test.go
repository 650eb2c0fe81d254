//go:build long

package redisfront

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// allocatedBy returns the bytes that the process allocates during f.
func allocatedBy(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// fill returns the commands that add members to a key one by one, and the number of their replies.
func fill(way, command, key string, members int) (input string, replies int) {
	if way == "script" {
		args := map[string]string{"HSET": `"m" .. i, i`, "SADD": `"m" .. i`, "ZADD": `i * 7919 % 1000, "m" .. i`}[command]
		return encode("EVAL", fmt.Sprintf(`for i = 1, %d do redis.call(%q, KEYS[1], %s) end return 1`, members, command, args), "1", key), 1
	}
	var b strings.Builder
	for i := range members {
		name, number := fmt.Sprint("m", i), fmt.Sprint(i*7919%1000)
		args := map[string][]string{"HSET": {name, number}, "SADD": {name}, "ZADD": {number, name}}[command]
		b.WriteString(encode(append([]string{command, key}, args...)...))
	}
	if way == "block" {
		return encode("MULTI") + b.String() + encode("EXEC"), members + 2
	}
	return b.String(), members
}

func (c *client) sendAndRead(input string, replies int) {
	c.t.Helper()
	c.send(input)
	for range replies {
		if reply := c.next(); strings.Contains(reply, "-") || reply == "closed" {
			c.t.Fatalf("got %.200s", reply)
		}
	}
}

var counters = map[string]string{"HSET": "HLEN", "SADD": "SCARD", "ZADD": "ZCARD"}

func TestFillingACollectionIsLinear(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := withoutListener(t, Options{}).dialOwn()
		for command, counter := range counters {
			for _, way := range []string{"pipeline", "block", "script"} {
				cost := func(members int) int {
					key := fmt.Sprint(way, command, members)
					input, replies := fill(way, command, key, members)
					defer c.talk(fmt.Sprintf("%s %s => :%d", counter, key, members))
					return allocatedBy(func() { c.sendAndRead(input, replies) })
				}
				if few, many := cost(1000), cost(10_000); many > 30*few {
					t.Errorf("a %s of %s allocates %d bytes for 1,000 members, and %d for 10,000", way, command, few, many)
				}
			}
		}
	})
}

func TestOneBlockFillsALargeCollection(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := withoutListener(t, Options{}).dialOwn()
		for command, members := range map[string]int{"HSET": 80_000, "SADD": 100_000, "ZADD": 69_000} {
			for _, way := range []string{"block", "script"} {
				c.sendAndRead(fill(way, command, "k", members))
				c.talk(fmt.Sprintf("%s k => :%d \n DEL k => :1", counters[command], members))
			}
		}
	})
}

func TestCommandWithAMillionMembersTakesLittleMemory(t *testing.T) {
	c := startOne(t, Options{}).dial()
	args := []string{"", "k"}
	for i := range 1_000_000 {
		args = append(args, fmt.Sprint(1_000_000+i))
	}
	for _, row := range [][2]string{{"SADD", "-TOOLARGE set …"}, {"HSET", "-TOOLARGE hash …"}, {"ZADD", "-TOOLARGE zset …"}, {"SREM", ":0"}} {
		args[0] = row[0]
		input := encode(args...)
		allocated := allocatedBy(func() {
			c.send(input)
			c.expect(row[0], c.next(), row[1])
		})
		if allocated > 8*len(input) { // the client's copy and reading the command take over 5 times its size
			t.Errorf("%s of %d bytes allocates %d", row[0], len(input), allocated)
		}
	}
	c.talk("EXISTS k => :0")
}
