package redisfront

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/redisfront/internal/keyspace"
)

// hooked returns options whose pattern "p:*" calls f during each write.
func hooked(f func(key string)) Options {
	return Options{Patterns: []Pattern{{Match: "p:*", Cache: "p", Tags: func(key string, _ []byte) []string {
		f(key)
		return nil
	}}}}
}

// dialInMemory returns a client whose every write is one read of the server.
func (f *front) dialInMemory() *client {
	near, far := net.Pipe()
	_ = f.admit(far, false)
	return f.wrap(near)
}

func TestKeysOfAPipelineRunAtTheSameTime(t *testing.T) {
	const keys = 8
	var arrived atomic.Int32
	all := make(chan struct{})
	f := serve(t, startNodes(t, 2)[0], hooked(func(string) {
		if arrived.Add(1) == keys {
			close(all)
		}
		select {
		case <-all:
		case <-time.After(generous / keys):
			t.Error("a write has waited in vain for the others")
		}
	}))
	var script strings.Builder
	for i := range keys {
		fmt.Fprintf(&script, "SET p:%d %d => +OK\nGET p:%d => %d\n", i, i, i, i)
	}
	f.dialInMemory().pipe(script.String())
}

func TestCommandsOfAPipelineOnOneKeyShareAWrite(t *testing.T) {
	f := serve(t, startNodes(t, 2)[0], Options{})
	f.dialInMemory().pipe(`
		INCR k         => :1
		INCR k         => :2
		GET k          => 2
		SET k 7        => +OK
		EXPIRE k 99999 => :1
		INCR k         => :8`)
	if writes := f.writes(); writes != 1 {
		t.Errorf("%d writes, want 1", writes)
	}
	f.dial().talk("GET k => 8 \n TTL k => :99…")
}

func TestCommandWithoutOneKeyIsABarrier(t *testing.T) {
	for _, barrier := range []string{"PING => +PONG", "MGET x y => [nil nil]"} {
		var f *front
		f = serve(t, startNodes(t, 2)[0], hooked(func(key string) {
			if _, err := f.cache("p").Get(t.Context(), "first"); key == "second" && err != nil {
				t.Errorf("after %s the first write is not done: %v", barrier, err)
			}
		}))
		f.dialInMemory().pipe("SET p:first v => +OK\n" + barrier + "\nSET p:second v => +OK")
	}
}

func TestLongPipelineKeepsTheOrderOfEachKey(t *testing.T) {
	a, _ := startTwo(t, Options{})
	var script strings.Builder
	for i := range 3 * keyspace.Width {
		key := fmt.Sprint("k", i%37)
		fmt.Fprintf(&script, "SET %s %d => +OK\nINCR %s => :%d\nNOPE => -ERR unknown…\nGET %s => %d\nDEL %s => :1\n", key, i, key, i+1, key, i+1, key)
	}
	a.pipe(script.String())
}

func TestLocalCommandsHardlyAllocate(t *testing.T) {
	f := startOne(t, Options{})
	f.dial().talk("SET key value => +OK")
	c := f.newConn(discarding{}, false)
	defer c.in.Close()
	c.out.To = discarding{}
	const depth = 16
	input, reader := strings.Repeat(encode("GET", "key"), depth), new(strings.Reader)
	allocations := testing.AllocsPerRun(200, func() {
		reader.Reset(input)
		if err := errors.Join(c.in.Fill(reader), c.answer()); err != nil {
			t.Fatal(err)
		}
	})
	// One is the key, which the cache may keep. The race detector empties pools now and then.
	if each := allocations / depth; each >= 2 {
		t.Errorf("a GET makes %v allocations, want 1", each)
	}
}

type discarding struct{ net.Conn }

func (discarding) Write(p []byte) (int, error) { return len(p), nil }

func TestRefusalsNameTheCommandAndKeepTheConnection(t *testing.T) {
	f := startOne(t, Options{})
	f.dial().pipe(`
		LPUSH l v          => -UNSUPPORTED unknown command 'LPUSH': …lists
		zunion 2 y z       => -UNSUPPORTED unknown command 'zunion': …sorted sets…
		XADD s * f v       => -UNSUPPORTED unknown command 'XADD': …streams
		PFADD h v          => -UNSUPPORTED unknown command 'PFADD': …HyperLogLog
		WATCH k l          => -UNSUPPORTED …one key…
		CLIENT TRACKING ON => -ERR unknown command 'client tracking': …
		CONFIG SET a b     => -UNSUPPORTED unknown command 'config set': …
		FUNCTION LOAD x    => -UNSUPPORTED unknown command 'function load': …
		CLIENT NOPE        => -ERR unknown subcommand 'NOPE'. Try CLIENT HELP.
		NOPE a b           => -ERR unknown command 'NOPE', with args beginning with: 'a' 'b'…
		PING               => +PONG`)
	f.expectErrors("unsupported", 10)
	if s := f.Stats(); s.Commands != 11 || s.ErrorReplies != 10 || s.Accepted != 1 || s.Connections != 1 {
		t.Errorf("the counters are %+v", s)
	}
}
