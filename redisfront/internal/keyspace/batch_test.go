//go:build long

package keyspace

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/redis/growth"
	"github.com/peercache/peercache/internal/redis/layout"
	"github.com/peercache/peercache/redisfront/internal/budget"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// newBatch returns a batch with little memory, and a function that runs one more command in it.
func newBatch(t *testing.T) (*Batch, func(args ...string) *Step) {
	node := clustertest.Start(t, 1)[0]
	cache, err := cluster.NewCache(node, "test", cluster.Options[[]byte]{})
	if err != nil {
		t.Fatal(err)
	}
	undisputed := func(bool) (layout.Disputes, bool, error) { return nil, true, nil }
	b := &Batch{Runner: NewRunner(t.Context(), node, undisputed, func(growth.Collection) {}), Memory: &budget.Account{Pool: new(budget.Pool)}}
	space := &Space{Cache: cache, OnKey: func([]byte, bool) {}}
	return b, func(words ...string) *Step {
		b.Add(Database{space}, parse(words...), 0)
		b.Run(false)
		return &b.Steps[len(b.Steps)-1]
	}
}

func parse(words ...string) keyop.Op {
	var args [][]byte
	for _, word := range words {
		args = append(args, []byte(word))
	}
	op, _ := keyop.Parse(args)
	return op
}

// runAll runs several commands at once, in the space of the batch's first step.
func runAll(b *Batch, atomic bool, ops ...keyop.Op) []Step {
	for _, op := range ops {
		b.Add(Database{b.Steps[0].space}, op, 0)
	}
	b.Run(atomic)
	return b.Steps[len(b.Steps)-len(ops):]
}

func TestBatchGivesUpSomeTimeAfterAFailure(t *testing.T) {
	b, run := newBatch(t)
	alive := b.Runner.ctx
	ended, end := context.WithCancel(alive)
	end()
	b.Runner.ctx = ended
	if s := run("set", "k", "v"); !errors.Is(s.Err, cluster.ErrUnavailable) {
		t.Fatalf("got %v", s.Err)
	}
	b.Runner.ctx, b.Runner.start = alive, b.Runner.start.Add(-giveUpAfter)
	if s := run("set", "k", "v"); !errors.Is(s.Err, errNotRun) {
		t.Errorf("a later write gets %v", s.Err)
	}
	b.Reset()
	if s := run("exists", "k"); s.Err != nil || s.Reply.Int != 0 {
		t.Errorf("the next batch gets %+v, %v", s.Reply, s.Err)
	}
}

func TestCommandWithoutMemoryForItsReplyChangesNothing(t *testing.T) {
	b, run := newBatch(t)
	run("set", "k", string(make([]byte, budget.Free)))
	for _, name := range []string{"get", "getdel"} {
		if s := run(name, "k"); !errors.Is(s.Err, ErrNoMemory) {
			t.Errorf("%s gets %v", name, s.Err)
		}
	}
	steps := runAll(b, false, parse("append", "k", "x"), parse("getdel", "k"), parse("strlen", "k"))
	if steps[0].Err != nil || !errors.Is(steps[1].Err, ErrNoMemory) || steps[2].Reply.Int != budget.Free+1 {
		t.Errorf("a pipeline gets %v, %v and the length %d", steps[0].Err, steps[1].Err, steps[2].Reply.Int)
	}
	if b.Reset(); b.Memory.Pool.Used() != 0 {
		t.Errorf("%d bytes stay reserved", b.Memory.Pool.Used())
	}
}

func TestBlockStopsAtTheFirstReplyWithoutMemory(t *testing.T) {
	b, run := newBatch(t)
	run("set", "k", "old")
	built := 0
	large := keyop.Op{Key: []byte("k"), Run: func(*keyop.Record, int64) resp.Reply {
		built++
		return resp.Bulk(make([]byte, budget.Free/2))
	}}
	for _, s := range runAll(b, true, parse("set", "k", "new"), large, large, large, large) {
		if !errors.Is(s.Err, ErrNoMemory) {
			t.Errorf("a command gets %v", s.Err)
		}
	}
	if s := run("get", "k"); built != 2 || string(s.Reply.Bytes) != "old" {
		t.Errorf("%d replies were built, and the value is %q", built, s.Reply.Bytes)
	}
}

func TestRepliesKeepNoValueAlive(t *testing.T) {
	b, run := newBatch(t)
	run("del", "k")
	for _, s := range runAll(b, true, parse("setrange", "k", "100000", "x"), parse("getrange", "k", "0", "0")) {
		if size := cap(s.Reply.Bytes) + cap(s.record.Stored); s.Err != nil || size > 100 {
			t.Errorf("a step keeps %d bytes, and gets %v", size, s.Err)
		}
	}
}

func TestSlowBlockChangesNothing(t *testing.T) {
	b, run := newBatch(t)
	run("set", "k", "0")
	pause := keyop.Op{Key: []byte("k"), Run: func(*keyop.Record, int64) resp.Reply {
		b.Runner.start = b.Runner.start.Add(-time.Hour)
		return resp.Reply{}
	}}
	incr := parse("incr", "k")
	if s := runAll(b, true, pause, incr)[1]; s.Err != nil {
		t.Errorf("one pause fails a block: %v", s.Err)
	}
	slow := slices.Repeat([]keyop.Op{incr, pause}, 5)
	if s := runAll(b, true, slow...)[0]; !errors.Is(s.Err, cluster.ErrTooLarge) {
		t.Errorf("a slow block gets %v", s.Err)
	}
	if s := runAll(b, false, slow...)[8]; s.Err != nil || s.Reply.Int != 6 {
		t.Errorf("the last command of a slow pipeline gets %d, %v", s.Reply.Int, s.Err)
	}
}

// Each step takes 1 ms by the runner's clock, and another client writes the key after every 20 ms.
func TestSlowPipelineGetsPastOtherWriters(t *testing.T) {
	b, run := newBatch(t)
	cache := run("set", "k", "0").space.Cache
	const commands = 100
	incr, runs := parse("incr", "k"), 0
	slow := incr
	slow.Run = func(r *keyop.Record, now int64) resp.Reply {
		b.Runner.start = b.Runner.start.Add(-time.Millisecond)
		if runs++; runs%20 == 0 && runs < 10*commands {
			value, err := cache.Get(t.Context(), "k")
			if err := errors.Join(err, cache.Set(t.Context(), "k", value)); err != nil {
				t.Error(err)
			}
		}
		return incr.Run(r, now)
	}
	for i, s := range runAll(b, false, slices.Repeat([]keyop.Op{slow}, commands)...) {
		if s.Err != nil || s.Reply.Int != int64(i+1) {
			t.Fatalf("command %d gets %d, %v", i+1, s.Reply.Int, s.Err)
		}
	}
	if runs > 3*commands {
		t.Errorf("%d commands have needed %d tries", commands, runs)
	}
}

func TestOnlyLargeCollectionsNeedAPermit(t *testing.T) {
	b, run := newBatch(t)
	large := string(make([]byte, largeCollection))
	run("set", "string", large)
	run("sadd", "small", "m")
	run("sadd", "large", large)
	for key, want := range map[string]int64{"string": 0, "small": 0, "large": 1} {
		taken := keyop.Op{Key: []byte(key), Run: func(*keyop.Record, int64) resp.Reply {
			return resp.Int(int64(len(b.Runner.decoding)))
		}}
		if got := runAll(b, false, taken)[0].Reply.Int; got != want || len(b.Runner.decoding) != 0 {
			t.Errorf("%s: the command has %d permits, and keeps %d", key, got, len(b.Runner.decoding))
		}
	}
}
