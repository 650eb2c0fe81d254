//go:build long

package script

import (
	"context"
	"runtime"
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

// On a slow machine the budget of time may end before that of steps, so any budget will do.
func TestEndlessScriptsStop(t *testing.T) {
	e := New()
	for _, source := range []string{
		`while true do end`,
		`while true do pcall(function() while true do end end) end`,
		`return xpcall(function() while true do end end, function() return 1 end)`,
		`local function f() return f() end f()`,
		`local function f() pcall(f) end f()`,
		`return ("a"):rep(100):find(("a*"):rep(20) .. "b")`,
		`return ("a"):rep(1e5):match(".-b")`,
		`return ("a"):rep(1e5):gsub("a-b", "")`,
		`return ("a"):rep(1e3):match(("a?"):rep(1e3))`,
		`local t = {} t[1] = t return t`,
		`redis.call("set", "k", ("x"):rep(1e6)) while true do redis.call("append", "k", "") end`,
	} {
		wantStopped(t, e, source, "exceeded its budget of")
	}
}

func TestGreedyScriptsStopBeforeTheyAllocate(t *testing.T) {
	e := New()
	const big = `local big = ("x"):rep(1e6) local t = {} `
	for _, source := range []string{
		`return ("x"):rep(1e12)`,
		`return pcall(string.rep, "xx", 2^62)`,
		`local s = "x" while true do s = s .. s end`,
		`local t = {} for i = 1, 1e6 do local u = {} t[6e7 - i] = u u[6e7] = 1 end`,
		`local t while true do t = {t} end`,
		`local f while true do local g = f f = function() return g end end`,
		`local function f(...) local t while true do t = {t, ...} end end f(unpack({}, 1, 7000))`,
		`local t = {} for i = 1, 50 do t = {t, t} end return t`,
		big + `return big:gsub("x", big)`,
		big + `for i = 1, 1e3 do t[i] = big end return table.concat(t)`,
		big + `for i = 1, 1e3 do t[i] = big end return ("%s"):rep(1e3):format(unpack(t))`,
		big + `for i = 1, 1e3 do t[i] = big end return t`,
		big + `for i = 1, 1e3 do t[i] = big:upper() end`,
		big + `for i = 1, 1e3 do t[i] = select(2, pcall(error, big)) .. "" end`,
		big + `redis.call("set", "k", big) for i = 1, 1e3 do t[i] = redis.call("get", "k") end`,
		`cjson.decode("[" .. ("[],"):rep(1e5) .. "1]")`,
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		wantStopped(t, e, source, "exceeded its budget of")
		runtime.ReadMemStats(&after)
		// Growing slices leave garbage, which the budget does not count.
		if got := after.TotalAlloc - before.TotalAlloc; got > 5*maxMemory {
			t.Errorf("%s allocated %d MiB", source, got>>20)
		}
	}
}

func TestDeepOrHugeScriptsAreErrors(t *testing.T) {
	e := New()
	for source, want := range map[string]string{
		strings.Repeat(" ", maxSource+1):                                 "the limit is 32768",
		"return " + strings.Repeat("{", 1e4) + strings.Repeat("}", 1e4):  "200 levels",
		strings.Repeat("do ", 4e3) + strings.Repeat("end ", 4e3):         "200 levels",
		"return " + strings.Repeat("1+", 1e4) + "1":                      "200 levels",
		"return " + strings.Repeat("a..", 1e4) + "a":                     "Error compiling",
		strings.Repeat("(", 3e4):                                         "Error compiling",
		"\x1bLua\x51":                                                    "Error compiling",
		"local function f() return 1 + f() end f()":                      "stack overflow",
		"local function f(...) return f(1, unpack({}, 1, 9000)) end f()": "too many results",
		"local function f(...) return 1, f(unpack({}, 1, 7000)) end f()": "overflow",
		"return tostring(setmetatable({}, {__tostring = tostring}))":     "stack overflow",
	} {
		got := format(t, serveUntimed(t, e, nil, evalCommand(source, "0")))
		if !strings.HasPrefix(got, "-ERR") || !strings.Contains(got, want) {
			t.Errorf("%.70s: got %.200s, want %q", source, got, want)
		}
	}
}
