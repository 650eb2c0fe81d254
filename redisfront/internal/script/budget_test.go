package script

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

func TestLoopsOverASetFitTheBudget(t *testing.T) {
	const source = `local members = {}
		for i = 1, 500 do members[i] = "session:" .. i end
		redis.call("sadd", KEYS[1], unpack(members))
		local sum = 0
		for _, member in ipairs(redis.call("smembers", KEYS[1])) do sum = sum + member:match("%d+") end
		return sum`
	if got := eval(t, New(), &keyop.Record{}, source, "1 k"); got != "125250" {
		t.Error(got)
	}
}

func TestPauseCountsAsOneTick(t *testing.T) {
	b := newBudget(t.Context())
	ticks := 0
	defer func() {
		if recover() == nil || ticks != int(maxTime/maxTick) || !strings.Contains(b.stopped, "budget of 2s") {
			t.Errorf("after %d pauses: %q", ticks, b.stopped)
		}
	}()
	for ; ticks < 100; ticks++ {
		b.tick(b.lastTick.Add(time.Hour))
	}
}

func TestStepsOnLargeValuesAreTimedOneByOne(t *testing.T) {
	b := newBudget(t.Context())
	b.allocate(2, largeMemory)
	b.spend(stepsPerTick)
	b.lastTick, b.elapsed = b.lastTick.Add(-time.Hour), 0
	if b.spend(1); b.elapsed != maxTick {
		t.Errorf("one slow step counted as %v, want %v", b.elapsed, maxTick)
	}
}

func TestEndOfTheContextStopsAScript(t *testing.T) {
	call, _ := New().Parse(t.Context(), evalCommand(`redis.call("incr", "k") while true do end`, "1 k"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	// A free permit and the ended context race, so both ways are taken.
	for range 30 {
		var r keyop.Record
		if got := call.Run(ctx, &r, testNow); !strings.Contains(string(got.Bytes), "context canceled") || r.Changed {
			t.Fatalf("got %s, changed: %v", got.Bytes, r.Changed)
		}
	}
}
