//go:build long

package keyspace

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

func TestSetsInFlightAreLimited(t *testing.T) {
	const places, keys = 3, 10
	b, run := newBatch(t)
	run("del", "k")
	b.Runner.places.Store(places)
	var ops []keyop.Op
	for i := range keys {
		ops = append(ops, parse("set", fmt.Sprint(i), "v"))
	}
	for i, s := range runAll(b, false, ops...) {
		if got := run("get", fmt.Sprint(i)); s.Err != nil || string(got.Reply.Bytes) != "v" {
			t.Errorf("write %d gets %v, and leaves %q", i, s.Err, got.Reply.Bytes)
		}
	}
	if room := cap(b.sets.steps); room < places || room >= keys {
		t.Errorf("the writes that were made together needed room for %d, want about %d", room, places)
	}
	if left := b.Runner.places.Load(); left != places {
		t.Errorf("%d places are left, want %d", left, places)
	}
}
