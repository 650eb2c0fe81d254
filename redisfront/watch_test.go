//go:build long

package redisfront

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// exec sends a block, and returns the reply of its EXEC. A conflict is "conflict".
func (c *client) exec(commands ...string) string {
	c.t.Helper()
	c.talk("MULTI => +OK")
	for _, command := range commands {
		c.talk(command + " => +QUEUED")
	}
	c.send(encode("EXEC"))
	if start, _ := c.in.Peek(2); string(start) == "*-" {
		_, _ = c.in.ReadString('\n')
		return "conflict"
	}
	return c.next()
}

func TestWatchSeesEveryChange(t *testing.T) {
	a, b := startTwo(t, Options{})
	blocks := map[string][]string{"[]": nil, "[:…]": {"EXISTS k"}, "[+OK]": {"SET k mine"}, "[:… :0]": {"DEL k", "EXISTS k"}}
	for _, c := range []struct{ before, between string }{
		{"SET k v => +OK", "SET k v => +OK"},
		{"SET k v => +OK", "DEL k => :1"},
		{"SET k v => +OK", "DEL k => :1 \n SET k v => +OK"},
		{"SET k v => +OK", "EXPIRE k 9999 => :1"},
		{"SET k v => +OK", "FLUSHDB => +OK"},
		{"DEL k => :…", "SET k v => +OK"},
		{"DEL k => :…", "SET k v => +OK \n DEL k => :1"},
		{"FLUSHDB => +OK", "SET k v => +OK \n DEL k => :1"},
		{"FLUSHDB => +OK", "SET k v PX 1 => +OK"},
	} {
		for want, block := range blocks {
			for _, other := range []*client{a, b} {
				other.talk(c.before)
				a.talk("WATCH k => +OK")
				other.talk(c.between)
				if strings.Contains(c.between, "PX") {
					await(t, "the key ends", func() bool { return a.do("EXISTS", "k") == ":0" })
				}
				left := b.do("GET", "k")
				a.talk("WATCH k k => +OK") // the first one counts
				a.expect(fmt.Sprint(c, block), a.exec(block...), "conflict")
				b.talk("GET k => " + left)

				other.talk(c.before)
				a.talk("WATCH k => +OK")
				other.talk("GET k => … \n SET other v => +OK")
				a.expect(fmt.Sprint(c.before, block), a.exec(block...), want)
			}
		}
	}
}

func TestWatchedKeyThatExpiresIsAConflict(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		clients := dialVirtual(t, 2)
		a, b := clients[0], clients[1]
		a.talk("SET k v EX 10 => +OK \n WATCH k => +OK \n EXISTS k => :1")
		time.Sleep(11 * time.Second)
		b.talk("EXISTS k => :0")
		a.expect("EXEC", a.exec("SET k mine"), "conflict")
	})
}

func TestWhatEndsAWatch(t *testing.T) {
	a, b := startTwo(t, Options{})
	for script, want := range map[string]string{
		"UNWATCH => +OK":                                   "[+OK]",
		"RESET => +RESET":                                  "[+OK]",
		"MULTI => +OK \n DISCARD => +OK":                   "[+OK]",
		"MULTI => +OK \n EXEC => []":                       "[+OK]",
		"MULTI => +OK \n GET => -ERR… \n EXEC => -EXECAB…": "[+OK]",
		"EXEC => -ERR… \n DISCARD => -ERR…":                "conflict",
		"SELECT 1 => +OK \n SELECT 0 => +OK":               "conflict",
	} {
		a.talk("SET k v => +OK \n WATCH k => +OK \n" + script)
		b.talk("SET k theirs => +OK")
		a.expect(script, a.exec("SET k mine"), want)
	}
	a.talk("WATCH k => +OK")
	b.talk("SET k theirs => +OK")
	a.expect("UNWATCH in the block", a.exec("UNWATCH", "SET k mine"), "conflict")
}

func TestWatchedBlockRunsAllCommandsOfItsKey(t *testing.T) {
	everyWay(t, Options{}, `
		WATCH k               => +OK
		MULTI                 => +OK
		WATCH k               => -ERR WATCH inside MULTI is not allowed
		MSETNX k 1            => +QUEUED
		MSET k 2 k 3          => +QUEUED
		PING                  => +QUEUED
		SET k v JUNK          => +QUEUED
		HGET k f              => +QUEUED
		EVAL return(redis.call('incr',KEYS[1])) 1 k => +QUEUED
		EXPIRE k 99999        => +QUEUED
		MGET k k              => +QUEUED
		EXEC                  => [:1 +OK +PONG -ERR syntax error -WRONGTYPE… :4 :1 [4 4]]
		WATCH k               => +OK
		MULTI                 => +OK
		INCR k                => +QUEUED
		EXEC                  => [:5]
		TTL k                 => :99…`)
}

func TestWatchOfMoreThanOneKeyChangesNothing(t *testing.T) {
	c := startOne(t, Options{}).dial()
	const aborted = "\n EXEC => -EXECABORT … \n SELECT 0 => +OK \n DBSIZE => :0"
	for _, other := range []string{
		"SET b v", "GET b", "DEL a b", "MSET a 1 b 2", "MSETNX a 1 b 2", "RENAME a b", "FLUSHDB", "SELECT 1", "DBSIZE",
		"EVAL return(1) 2 a b", "CLIENT SETNAME x",
	} {
		c.pipe("WATCH a => +OK \n MULTI => +OK \n SET a v => +QUEUED \n" + other + " => -UNSUPPORTED …one key…" + aborted)
	}
	for _, watch := range []string{
		"WATCH a b => -UNSUPPORTED …one key…",
		"WATCH a => +OK \n WATCH b => -UNSUPPORTED … \n WATCH a => -UNSUPPORTED …",
		"WATCH a => +OK \n SELECT 1 => +OK \n WATCH a => -UNSUPPORTED …",
		"WATCH a => +OK \n SELECT 1 => +OK",
		"WATCH " + strings.Repeat("k", cluster.MaxKey+1) + " => -TOOLARGE …",
	} {
		c.pipe(watch + "\n MULTI => +OK \n SET a v => -UNSUPPORTED …" + aborted)
	}
	c.pipe("WATCH a b => -UNSUPPORTED … \n MULTI => +OK" + aborted)
	c.talk("WATCH a b => -UNSUPPORTED … \n WATCH a => +OK")
	c.expect("a new WATCH", c.exec("SET a v"), "[+OK]")
}

func TestWatchLosesNoIncrement(t *testing.T) {
	a, b := startTwo(t, Options{})
	together(a, b, func(c *client, _ int) string {
		for done := 0; done < 50; {
			c.talk("WATCH n => +OK")
			n, _ := strconv.Atoi(c.do("GET", "n"))
			if reply := c.exec(fmt.Sprint("SET n ", n+1)); reply == "[+OK]" {
				done++
			} else if reply != "conflict" {
				t.Errorf("EXEC: %s", reply)
				break
			}
		}
		return ""
	})
	a.talk("GET n => 100")
}

func TestWatchRespectsKeepDeleted(t *testing.T) {
	a, b := startTwo(t, patterns(t, "s:*=s,keep-deleted=10m"))
	a.talk("WATCH s:k => +OK")
	a.expect("a read", a.exec("GET s:k"), "[nil]")
	a.talk("WATCH s:k => +OK")
	a.expect("the read has kept nothing out", a.exec("SET s:k v"), "[+OK]")
	b.talk("DEL s:k => :1")
	a.talk("WATCH s:k => +OK")
	a.expect("a late write", a.exec("SET s:k v"), "[-DELETED …]")
	a.talk("WATCH s:new => +OK")
	b.talk("SET s:new v => +OK \n DEL s:new => :1")
	a.expect("a deletion in between", a.exec("SET s:new v"), "conflict")
	b.talk("DBSIZE => :0")
}

func TestWatchedWriteKeepsTheTagsOfGoCode(t *testing.T) {
	f := startOne(t, Options{})
	c, cache := f.dial(), f.cache("redis-0")
	if err := cache.Set(t.Context(), "k", []byte("1"), cluster.Tags("user"), cluster.TTL(time.Hour)); err != nil {
		t.Fatal(err)
	}
	c.talk("WATCH k => +OK")
	c.expect("EXEC", c.exec("INCR k"), "[:2]")
	if err := cache.InvalidateTags(t.Context(), "user"); err != nil {
		t.Fatal(err)
	}
	c.talk("GET k => nil")
}

// After a failed WATCH, go-redis pools the connection without UNWATCH.
func TestSimFailedWatchStopsOnlyItsOwnBlock(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Fence = 2 }
		nodes := s.Cluster(2)
		time.Sleep(cluster.FenceFor)
		f := simulated(s, nodes[0])
		defer f.Close()
		s.Isolate(nodes[1])
		time.Sleep(10 * time.Second)
		blocks := map[string]string{
			"SET a v": "[+OK]", "MSET a v b v": "[+OK]", "PING, INCR n": "[+PONG :1]", "PUBLISH x v": "[:0]", "EVAL return(1) 1 a": "[:1]",
			"SET k v": "-EXECABORT …", "SET a v, DEL k": "-EXECABORT …", "RENAME a k": "-EXECABORT …", "PING": "-EXECABORT …",
		}
		clients := make(map[string]*client)
		for block := range blocks {
			clients[block] = f.dialOwn()
			clients[block].talk("WATCH k => -UNAVAILABLE …")
		}
		s.Net.Heal()
		time.Sleep(time.Minute)
		for block, c := range clients {
			c.expect(block, c.exec(strings.Split(block, ", ")...), blocks[block])
			c.expect("the next block", c.exec("EXISTS k"), "[:0]")
		}
	})
}
