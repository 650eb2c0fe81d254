//go:build long

package script

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

func TestNothingReachesTheProcess(t *testing.T) {
	e := New()
	for _, name := range strings.Fields(`dofile loadfile load loadstring require module package os io print debug
		collectgarbage coroutine channel getfenv setfenv newproxy _printregs`) {
		if got := eval(t, e, nil, "return "+name, "0"); !strings.Contains(got, "global variable '"+name+"'") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestScriptLeavesNothingForTheNext(t *testing.T) {
	const probe = `return {pcall(function() return left end) or 0, string.left or 0, ("").left or 0, math[1] or 0, #ARGV, KEYS.left or 0,
		type(redis.call), redis.call("get", "k") == false, getmetatable(cjson.null) or 0, math.random(1e9) == 1 or 0, "1" + 1}`
	e := New()
	want := eval(t, e, &keyop.Record{}, probe, "1 k")
	if want != `[0 0 0 0 0 0 "function" 1 0 0 2]` {
		t.Fatal(want)
	}
	first := <-e.idle
	e.idle <- first
	for _, source := range []string{
		`left = 1`, `function left() end`, `_G.left = 1`, `rawset(_G, "left", 1)`, `string.left = 1`, `function string:left() end`,
		`rawset(string, "left", 1)`, `table.insert(math, 1)`, `redis.call = 1`, `redis = nil`, `_G["(concat)"] = nil`,
		`setmetatable(_G, {__index = {left = 1}})`, `getmetatable(_G).__index.left = 1`, `getmetatable("").__index.left = 1`,
		`getmetatable("").__add = nil`, `setmetatable("", {})`, `setmetatable(cjson.null, {})`, `("").__index.left = 1`,
		`getmetatable(_G["(target)"]({})).__newindex = nil`,
		`KEYS.left = 1 ARGV[1] = 1 redis.setresp(3) error("x")`,
	} {
		if got := eval(t, e, &keyop.Record{}, source, "1 k"); !strings.HasPrefix(got, "-ERR") {
			t.Errorf("%s: %s", source, got)
		}
		if got := eval(t, e, &keyop.Record{}, probe, "1 k"); got != want {
			t.Errorf("after %s: %s", source, got)
		}
	}
	if len(e.idle) != 1 || <-e.idle != first {
		t.Error("the interpreter was not reused")
	}
}

func FuzzScript(f *testing.F) {
	f.Add(`return {("a(b)"):gsub("%b()", "%0"), ("%5.2s"):format(ARGV[1]), cjson.decode('[1,{"a":"\\n"}]')}`)
	f.Add(`local t = {1, x = 2} for k, v in pairs(t) do t[k] = v .. k end return redis.pcall("hset", KEYS[1], unpack(t))`)
	f.Add(`local a, b = pcall(string.find, "abc", "([^%a-c]*)%f[%w]()") a, b = b, a return table.concat({1}, b)`)
	e := New()
	f.Fuzz(func(t *testing.T, source string) {
		reply := serve(t, e, &keyop.Record{}, evalCommand(source, "1 k v"))
		if reply.Type == resp.TypeError && strings.ContainsAny(string(reply.Bytes), "\r\n") {
			t.Errorf("the error %q has a line break", reply.Bytes)
		}
		if got := eval(t, e, nil, `local t = {} t.x = "a" .. 1 return t.x`, "0"); got != `"a1"` {
			t.Errorf("the next script returned %s", got)
		}
	})
}
