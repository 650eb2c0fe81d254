//go:build long

package script

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

func TestScriptCacheIsBounded(t *testing.T) {
	for limit, c := range map[string]struct{ count, padding int }{"count": {maxScripts + 1, 0}, "bytes": {80, 30_000}} {
		e := New()
		var shas [][]byte
		for i := range c.count {
			s, _ := e.Load(t.Context(), fmt.Append(nil, "return ", i, strings.Repeat(" ", c.padding)))
			shas = append(shas, []byte(s.SHA))
			if _, ok := e.Find(shas[0]); !ok {
				t.Fatalf("%s: a script in use was dropped", limit)
			}
		}
		if _, ok := e.Find(shas[1]); ok {
			t.Errorf("%s: the least recently used script is still there", limit)
		}
		e.Flush()
		if _, ok := e.Find(shas[0]); ok || e.size != 0 {
			t.Errorf("%s: Flush left a script, or %d bytes", limit, e.size)
		}
	}
}

func TestManyCallersShareFewInterpreters(t *testing.T) {
	e := New()
	var callers sync.WaitGroup
	for id := range 32 {
		callers.Go(func() {
			r := &keyop.Record{}
			for i := 1; i <= 20; i++ {
				got := eval(t, e, r, `return select(2, pcall(redis.call, "incrby", KEYS[1], ARGV[1]))`, fmt.Sprint("1 k ", id))
				if got != fmt.Sprint(i*id) {
					t.Errorf("caller %d, call %d: %s", id, i, got)
				}
			}
		})
	}
	callers.Wait()
}

func TestScriptWaitsForAPermit(t *testing.T) {
	e := New()
	call, _ := e.Parse(t.Context(), evalCommand("return 1", "0"))
	for range cap(e.permits) {
		e.permits <- struct{}{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got := call.Run(ctx, nil, testNow); !strings.Contains(string(got.Bytes), "did not start") {
		t.Errorf("got %q", got.Bytes)
	}
}

// The keys of a block run at the same time, so most of its scripts wait for a permit.
func TestWaitingScriptDoesNotStartAfterItsBlockHasExceeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New()
		call, _ := e.Parse(t.Context(), evalCommand("return 1", "1 k"))
		call.Block = new(Block)
		for range cap(e.permits) {
			e.permits <- struct{}{}
		}
		reply := make(chan string)
		go func() { reply <- string(call.Run(t.Context(), new(keyop.Record), testNow).Bytes) }()
		synctest.Wait()
		call.Block.exceeded.Store(true)
		e.release()
		if got := <-reply; !strings.Contains(got, "another script of the block") {
			t.Errorf("got %q", got)
		}
	})
}

func BenchmarkRateLimiter(b *testing.B) {
	e := New()
	args := evalCommand(`redis.call("set", KEYS[1], 0, "EX", ARGV[1], "NX") return {redis.call("incr", KEYS[1]), redis.call("pttl", KEYS[1])}`, "1 k 60")
	r := &keyop.Record{}
	b.ReportAllocs()
	for b.Loop() {
		call, _ := e.Parse(b.Context(), args)
		call.Run(b.Context(), r, testNow)
	}
}
