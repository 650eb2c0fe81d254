package redisfront

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestCommandsOnOneKey(t *testing.T) {
	everyWay(t, Options{}, `
		GET k            => nil
		sEt k v EX 99999 => +OK
		GET k            => v
		SET k w NX       => nil
		SET k 1 KEEPTTL  => +OK
		INCR k           => :2
		TTL k            => :99…
		PERSIST k        => :1
		TTL k            => :-1
		HSET k f v       => -WRONGTYPE …
		DEL k            => :1
		DEL k            => :0
		HSET k f v       => :1
		HGETALL k        => [f v]
		EXPIRE k -1      => :1
		EXISTS k         => :0
		SET k v          => +OK
		SET k v EXAT 1   => +OK
		GET k            => nil
		SET k v EX 0     => -ERR invalid expire time in 'set' command
		SET k v EX -1    => -ERR invalid expire time in 'set' command
		SET k v EX x     => -ERR value is not an integer or out of range
		SET k v LATER    => -ERR syntax error
		SET k            => -ERR wrong number of arguments for 'set' command
		SET k v EX 9223372036854775807  => -ERR invalid expire time in 'set' command
		SET k v PX 9000000000000000000  => +OK
		GET k            => v`)
}

func TestCommandsOnSeveralKeys(t *testing.T) {
	everyWay(t, Options{}, `
		MSET a 1 b 2 a 3   => +OK
		HSET h f v         => :1
		MGET a b h none a  => [3 2 nil nil 3]
		MGET a             => [3]
		EXISTS a a h none  => :3
		MSET a 1 b         => -ERR wrong number of arguments for 'mset' command
		MSETNX c 1 a 1     => :0
		MSETNX c 1 d 1 c 2 => :1
		MSETNX c 3         => :0
		MSETNX c 3 d       => -ERR wrong number of arguments for 'msetnx' command
		MGET c d           => [2 1]
		DEL a a b none     => :2
		UNLINK c d         => :2
		EXPIRE h 99999     => :1
		SET g old          => +OK
		RENAME h g         => +OK
		RENAME g g         => +OK
		RENAME h g         => -ERR no such key
		RENAME h h         => -ERR no such key
		HGET g f           => v
		TTL g              => :99…
		DBSIZE             => :1`)
}

func TestMoreKeysThanOnePart(t *testing.T) {
	a, b := startTwo(t, Options{})
	var pairs, keys, values []string
	for i := range 2*keysAtATime + 1 {
		keys, values = append(keys, fmt.Sprint("k", i)), append(values, fmt.Sprint(i))
		pairs = append(pairs, keys[i], values[i])
	}
	a.expect("MSET", a.do(append([]string{"MSET"}, pairs...)...), "+OK")
	b.expect("MGET", b.do(append([]string{"MGET"}, keys...)...), fmt.Sprint(values))
	b.expect("DEL", b.do(append([]string{"DEL"}, keys...)...), fmt.Sprint(":", len(keys)))
	a.talk(`DBSIZE => :0`)
}

func TestBinaryAndEmptyKeysAndValues(t *testing.T) {
	a, b := startTwo(t, patterns(t, "p:*=p"))
	keys := []string{"", "\x00", "\x00redis\x00", "\x00redis\x00\x00redis\x00", "a\r\nb", "\xff\xfe", "p:", "p:\x00redis\x00"}
	for _, key := range keys {
		a.expect(key, a.do("SET", key, key), "+OK")
	}
	for _, key := range keys {
		b.expect(key, b.do("GET", key), key)
		b.expect("KEYS "+key, b.do("KEYS", key), "["+key+"]")
	}
	b.talk(`DBSIZE => :8`)
}

func TestKeyAndValueOverTheCachesLimit(t *testing.T) {
	f := serve(t, startNodes(t, 2, func(c *cluster.Config) { c.MaxValue = 2000 })[0], Options{})
	c, key, value := f.dial(), strings.Repeat("k", cluster.MaxKey+1), strings.Repeat("v", 2001)
	c.pipe(`
		SET ` + key + ` v   => -TOOLARGE …over the limit of 4096
		GET ` + key + `     => nil
		DEL ` + key + `     => :0
		SET k old           => +OK
		SET k ` + value + ` => -TOOLARGE …over the limit of 2000 …
		GET k               => nil`)
	f.expectErrors("too_large", 2)
}

func TestStoredBytesOutliveTheReadBuffer(t *testing.T) {
	c := startOne(t, Options{}).dial()
	for _, write := range []string{"SET %s %s", "MSET %s %s", "SETNX %s %s", "GETSET %s %s"} {
		c.do("FLUSHDB")
		c.do(strings.Fields(fmt.Sprintf(write, "aaaa", "1111"))...)
		c.do(strings.Fields(fmt.Sprintf(write, "bbbb", "2222"))...)
		c.talk(`MGET aaaa bbbb => [1111 2222]`)
	}
}

// together runs f for two clients of different nodes at once, and returns both replies.
func together(a, b *client, f func(c *client, i int) string) (replies [2]string) {
	var both sync.WaitGroup
	for i, c := range []*client{a, b} {
		both.Go(func() { replies[i] = f(c, i) })
	}
	both.Wait()
	return replies
}

func TestOneOfTwoMSetNXWins(t *testing.T) {
	a, b := startTwo(t, Options{})
	for round := range 30 {
		own, shared := [2]string{fmt.Sprint("a", round), fmt.Sprint("b", round)}, fmt.Sprint("z", round)
		replies := together(a, b, func(c *client, i int) string { return c.do("MSETNX", shared, fmt.Sprint(i), own[i], "v") })
		want := map[[2]string]string{{":1", ":0"}: "[0 v nil]", {":0", ":1"}: "[1 nil v]"}[replies]
		a.expect(fmt.Sprint("after ", replies), a.do("MGET", shared, own[0], own[1]), want)
	}
}

func TestRenameCopiesAWriteThatOverlapsIt(t *testing.T) {
	nodes := startNodes(t, 1)
	other := serve(t, nodes[0], patterns(t, "p:*=p")).dial()
	var once sync.Once
	overlap := func(string, []byte) []string { // runs when RENAME writes the new key
		once.Do(func() { other.talk(`INCR old => :2`) })
		return nil
	}
	serve(t, nodes[0], Options{Patterns: []Pattern{{Match: "p:*", Cache: "p", Tags: overlap}}}).dial().talk(`
		SET old 1        => +OK
		RENAME old p:new => +OK
		MGET old p:new   => [nil 2]`)
}

func TestUnconfirmedDeletionIsAnError(t *testing.T) {
	f := startOne(t, Options{})
	if got := f.failure(&cluster.PartialError{Members: []string{"n2"}}); !failed(got) || !strings.Contains(string(got.Bytes), "n2") {
		t.Errorf("the reply is %q", got.Bytes)
	}
	f.expectErrors("unconfirmed", 1)
}

func TestNextWriteDoesNotHideAValueOverTheLimit(t *testing.T) {
	f := serve(t, startNodes(t, 1, func(c *cluster.Config) { c.MaxValue = 20000 })[0], Options{})
	f.dialInMemory().pipe("SET k " + strings.Repeat("v", 20001) + " => -TOOLARGE …over the limit of 20000 … \n SET k small => +OK")
}

func TestDeletionOfWhatOnlyTheBackupHas(t *testing.T) {
	nodes := startNodes(t, 2, func(c *cluster.Config) {
		if c.MaxValue = 16 << 10; c.Name == "n1" {
			c.Memory = 1 << 20
		}
	})
	owner, c := nodes[0], serve(t, nodes[1], Options{}).dial()
	var keys []string
	for i := 0; len(keys) < 2; i++ {
		if key := fmt.Sprint("k", i); owner.Where(databaseCache(0), key).Owner == owner.Name() {
			keys = append(keys, key)
			c.talk("SET " + key + " v => +OK")
		}
	}
	for i, key := range keys {
		for j := 0; owner.Where(databaseCache(0), key).Held != nil && !t.Failed(); j++ {
			c.expect("SET", c.do("SET", fmt.Sprint("filler", i, "-", j), strings.Repeat("x", 8<<10)), "+OK")
		}
	}
	harness.BackupsRead(t, nodes...)
	c.do("GETDEL", keys[0])
	c.talk(fmt.Sprintf("MULTI => +OK \n GET %[1]s => +QUEUED \n DEL %[1]s => +QUEUED", keys[1]))
	c.do("EXEC")
	for _, key := range keys {
		c.talk("GET " + key + " => nil")
	}
}
