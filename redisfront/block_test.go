//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestMulti(t *testing.T) {
	everyWay(t, Options{}, `
		EXEC           => -ERR EXEC without MULTI
		DISCARD        => -ERR DISCARD without MULTI
		MULTI          => +OK
		EXEC           => []
		MULTI          => +OK
		MULTI          => -ERR MULTI calls can not be nested
		SET a x        => +QUEUED
		INCR a         => +QUEUED
		SET a y LATER  => +QUEUED
		PING           => +QUEUED
		SELECT 1       => +QUEUED
		MSET a 1 b 2   => +QUEUED
		RENAME b c     => +QUEUED
		MSETNX d 1 e 1 => +QUEUED
		DEL d e        => +QUEUED
		DBSIZE         => +QUEUED
		MGET a b c     => +QUEUED
		EXEC           => [+OK -ERR value is not… -ERR syntax error +PONG +OK +OK +OK :1 :2 :2 [1 nil 2]]
		SELECT 0       => +OK
		MULTI          => +OK
		DEL a          => +QUEUED
		DISCARD        => +OK
		MULTI          => +OK
		DEL a          => +QUEUED
		GET            => -ERR wrong number of arguments for 'get' command
		DEL a          => +QUEUED
		EXEC           => -EXECABORT …
		MULTI          => +OK
		DEL a          => +QUEUED
		LPUSH l m      => -UNSUPPORTED unknown command …
		EXEC           => -EXECABORT …
		MULTI          => +OK
		DEL a          => +QUEUED
		CLIENT JUNK    => -ERR unknown subcommand …
		EXEC           => -EXECABORT …
		MULTI          => +OK
		DEL a          => +QUEUED
		RESET          => +RESET
		MULTI          => +OK
		SET a y EX 9223372036854775 => +QUEUED
		APPEND a z     => +QUEUED
		EXEC           => [-ERR invalid expire time… :2]
		GET a          => xz`)
}

func TestBlockIsOneWriteForEachKey(t *testing.T) {
	for count := 1; count <= 2; count++ {
		f := serve(t, startNodes(t, count)[0], Options{})
		f.dial().talk(`
			MULTI            => +OK
			MSET a 1 b 2     => +QUEUED
			INCR c           => +QUEUED
			EXPIRE a 99999   => +QUEUED
			EXPIRE b 99999   => +QUEUED
			EXISTS a b c     => +QUEUED
			DEL c            => +QUEUED
			HSET c f v       => +QUEUED
			EXEC             => [+OK :1 :1 :1 :3 :1 :1]
			TTL b            => :99…
			TYPE c           => +hash`)
		if writes := f.writes(); writes != 3 {
			t.Errorf("%d nodes: %d writes of 3 keys", count, writes)
		}
	}
}

func TestBlocksOfTwoNodesDoNotInterleave(t *testing.T) {
	a, b := startTwo(t, Options{})
	together(a, b, func(c *client, _ int) string {
		for range 50 {
			c.pipe("MULTI => +OK \n INCR k => +QUEUED \n INCR n => +QUEUED \n DECR k => +QUEUED \n EXEC => [:1 :… :0]")
		}
		return ""
	})
	b.talk("GET n => 100")
}

func TestBlockOverItsLimitChangesNothing(t *testing.T) {
	f := startOne(t, Options{MaxCommand: 64 << 10})
	value := strings.Repeat("v", 40<<10)
	f.dial().talk(`
		MULTI               => +OK
		SET a ` + value + ` => +QUEUED
		SET b ` + value + ` => -TOOLARGE a MULTI block may have 65536 bytes…
		SET c v             => +QUEUED
		EXEC                => -EXECABORT …
		MULTI               => +OK
		SET a v             => +QUEUED
		SET b ` + value + value + ` => -TOOLARGE a command may have 65536 bytes…
		EXEC                => -EXECABORT …
		DBSIZE              => :0`)
}

func TestKeepDeletedRefusesEveryLateWrite(t *testing.T) {
	a, b := startTwo(t, patterns(t, "s:*=s,keep-deleted=10m"))
	a.talk("SET s:k v => +OK \n DEL s:k => :1")
	later := fmt.Sprint(time.Now().Add(time.Hour).UnixMilli())
	dropped := []string{
		"SET s:k v => +OK", "SETEX s:k 100 v => +OK", "MSET s:k v other v => +OK", "SET s:k v KEEPTTL => +OK",
		"SET s:k v GET => nil", "SET s:k v PXAT " + later + " => +OK", "HSET s:k f v => :1", "SADD s:k m => :1", "ZADD s:k 1 m => :1",
		"MULTI => +OK \n SET s:k v => +QUEUED \n PEXPIREAT s:k " + later + " => +QUEUED \n EXEC => [+OK :1]",
		"MULTI => +OK \n DEL s:k => +QUEUED \n HMSET s:k f v => +QUEUED \n EXEC => [:0 +OK]",
	}
	refused := []string{"SET s:k v NX", "SETNX s:k v", "INCR s:k", "HINCRBY s:k f 1", "RENAME other s:k", "MSETNX new v s:k v"}
	refused = append(refused, "ZADD s:k NX 1 m", "ZINCRBY s:k 1 m", "INCRBYFLOAT s:k 1", "HINCRBYFLOAT s:k f 1")
	for _, script := range dropped {
		b.pipe(script + "\n EXISTS s:k => :0")
	}
	for _, command := range refused {
		b.pipe(command + " => -DELETED … \n EXISTS s:k => :0")
	}
	if got := b.front.Stats().RefusedDeleted; got != uint64(len(dropped)) {
		t.Errorf("%d late writes are counted, want %d", got, len(dropped))
	}
	b.front.expectErrors("deleted", uint64(len(refused)))
	b.pipe(`
		MGET other new  => [v nil]
		HSET s:new f v  => :1
		HSET s:new g v  => :1
		HLEN s:new      => :2
		SET s:lock v NX => +OK
		SET s:lock v NX => nil`)
}

func TestDeletionOfAMissingKeyIsKeptToo(t *testing.T) {
	a, b := startTwo(t, patterns(t, "s:*=s,keep-deleted=10m"))
	a.pipe(`
		DEL s:1     => :0
		MULTI       => +OK
		GET s:2     => +QUEUED
		UNLINK s:2  => +QUEUED
		SET s:3 v   => +QUEUED
		DEL s:3     => +QUEUED
		EXEC        => [nil :0 +OK :1]
		GETDEL s:4  => nil`)
	b.talk("MSET s:1 v s:2 v s:3 v s:4 v => +OK \n DBSIZE => :0")
}

func TestWriteInDoubtIsAnError(t *testing.T) {
	f := startOne(t, patterns(t, "s:*=s,keep-deleted=10m"))
	c := f.dial()
	await(t, "a write follows a clear soon enough", func() bool {
		c.talk("PEERCACHE.CLEAR s:* => +OK")
		return strings.HasPrefix(c.do("SET", "s:k", "v"), "-MAYBEDELETED maybe deleted")
	})
	c.talk("GET s:k => nil")
	f.expectErrors("maybe_deleted", 1)
}

func TestKeyWithoutKeepDeletedCanBeSetAgain(t *testing.T) {
	everyWay(t, patterns(t, "s:*=s"), "SET s:k 1 NX => +OK \n DEL s:k => :1 \n SET s:k 2 NX => +OK \n DEL s:k => :1 \n SET s:k 3 => +OK \n GET s:k => 3")
}
