package keyspace

import (
	"errors"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/redisfront/internal/budget"
	"github.com/peercache/peercache/redisfront/internal/keyop"
)

// newBatch returns a batch with little memory, and a function that runs one more command in it.
func newBatch(t *testing.T) (*Batch, func(args ...string) *Step) {
	node := clustertest.Start(t, 1)[0]
	cache, err := cluster.NewCache(node, "test", cluster.Options[[]byte]{})
	if err != nil {
		t.Fatal(err)
	}
	b := &Batch{Runner: NewRunner(node), Memory: &budget.Account{Pool: new(budget.Pool)}}
	t.Cleanup(b.Runner.Cancel)
	return b, func(words ...string) *Step {
		var args [][]byte
		for _, word := range words {
			args = append(args, []byte(word))
		}
		op, _ := keyop.Parse(args)
		b.Add(Database{{Cache: cache}}, op, 0)
		b.Run(false)
		return &b.Steps[len(b.Steps)-1]
	}
}

func TestBatchGivesUpSomeTimeAfterAFailure(t *testing.T) {
	b, run := newBatch(t)
	alive := b.Runner.ctx
	b.Runner.ctx = b.Runner.ended
	if s := run("set", "k", "v"); !errors.Is(s.Err, cluster.ErrUnavailable) {
		t.Fatalf("got %v", s.Err)
	}
	b.Runner.ctx, b.Runner.start = alive, b.Runner.start.Add(-patience)
	if s := run("set", "k", "v"); !errors.Is(s.Err, errNotRun) {
		t.Errorf("a later write gets %v", s.Err)
	}
	b.Reset()
	if s := run("exists", "k"); s.Err != nil || s.Reply.Int != 0 {
		t.Errorf("the next batch gets %+v, %v", s.Reply, s.Err)
	}
}

func TestOnlyAReadFailsWithoutMemoryForItsReply(t *testing.T) {
	b, run := newBatch(t)
	run("set", "k", string(make([]byte, budget.Free)))
	if s := run("get", "k"); !errors.Is(s.Err, ErrNoMemory) {
		t.Errorf("GET gets %v", s.Err)
	}
	if s := run("getdel", "k"); s.Err != nil || len(s.Reply.Bytes) != budget.Free {
		t.Errorf("GETDEL gets %d bytes, %v", len(s.Reply.Bytes), s.Err)
	}
	if b.Reset(); b.Memory.Pool.Used() != 0 {
		t.Errorf("%d bytes stay reserved", b.Memory.Pool.Used())
	}
}
