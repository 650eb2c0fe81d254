//go:build long

package script

import (
	"bufio"
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
	"github.com/peercache/peercache/tests/tools/transcript"
)

const testNow = 1_800_000_000_123

// evalCommand returns EVAL with the words of rest, the first of which is the number of keys.
func evalCommand(source, rest string) [][]byte {
	return slices.Insert(transcript.Words(rest), 0, []byte("EVAL"), []byte(source))
}

func serve(t *testing.T, e *Engine, r *keyop.Record, args [][]byte) resp.Reply {
	call, problem := e.Parse(t.Context(), args)
	if call == nil {
		return problem
	}
	return call.Run(t.Context(), r, testNow)
}

// serveUntimed is serve on a clock that stands still, so that the reply does not depend on the machine's speed.
func serveUntimed(t *testing.T, e *Engine, r *keyop.Record, args [][]byte) (reply resp.Reply) {
	synctest.Test(t, func(t *testing.T) { reply = serve(t, e, r, args) })
	return reply
}

// format returns a reply as a transcript has it.
func format(t *testing.T, reply resp.Reply) string {
	var sent bytes.Buffer
	w := resp.Writer{To: &sent, RESP3: true}
	w.Write(&reply)
	_ = w.Flush() // a buffer does not fail
	return transcript.Format(t, bufio.NewReader(&sent))
}

func eval(t *testing.T, e *Engine, r *keyop.Record, source, rest string) string {
	return format(t, serve(t, e, r, evalCommand(source, rest)))
}

// wantStopped runs source after a write. It must end with an error, and change nothing.
func wantStopped(t *testing.T, e *Engine, source, reason string) {
	t.Helper()
	before := keyop.Record{Exists: true, Stored: []byte("old"), Expires: testNow + 5}
	r := before
	got := eval(t, e, &r, `redis.call("set", KEYS[1], "new") `+source, "2 k other")
	if !strings.HasPrefix(got, "-STOPPED") || !strings.Contains(got, reason) || !reflect.DeepEqual(r, before) {
		t.Errorf("%s\ngot %.200s and the value %.20q, want %q and the old value", source, got, r.Stored, reason)
	}
}

func TestRepliesAreThoseOfRedis(t *testing.T) {
	e := New()
	for _, name := range []string{"redis", "lua", "cjson"} {
		command := func(source string) [][]byte { return evalCommand(source, "1 k 12 abc") }
		transcript.Check(t, "testdata/"+name+".txt", command, func() transcript.Server {
			r := &keyop.Record{}
			return func(args [][]byte) string { return format(t, serveUntimed(t, e, r, args)) }
		})
	}
}

func TestEvalChecksItsArguments(t *testing.T) {
	transcript.Check(t, "testdata/eval.txt", transcript.Words, func() transcript.Server {
		e, r := New(), &keyop.Record{}
		return func(args [][]byte) string { return format(t, serve(t, e, r, args)) }
	})
}

func TestSecondKeyChangesNothing(t *testing.T) {
	e := New()
	for _, source := range []string{
		`redis.call("get", KEYS[2])`, `redis.call("get", "undeclared")`, `redis.pcall("get", KEYS[2]) return 1`,
		`pcall(redis.call, "del", KEYS[1], KEYS[2]) return 1`, `xpcall(function() redis.call("mget", "k", "x") end, type) return 1`,
		`redis.call("msetnx", "x", 1, "k", 2)`, `redis.call("mset", "k", 1, "x", 2)`, `redis.pcall("rename", "k", "x")`,
	} {
		wantStopped(t, e, source, "a second key")
	}
	if got := eval(t, e, &keyop.Record{}, `return redis.call("incr", KEYS[1])`, "2 k unused"); got != "1" {
		t.Errorf("a second key that is only declared: %s", got)
	}
}

func TestScriptWithoutKeysNeedsNoRecord(t *testing.T) {
	e := New()
	// The clock stands still at the start of the year 2000.
	for _, micros := range []string{"0", "1"} {
		got := format(t, serveUntimed(t, e, nil, evalCommand(`redis.call("time") return redis.call("time")`, "0")))
		if got != `["946684800" "`+micros+`"]` {
			t.Errorf("TIME: %s", got)
		}
	}
	if got := eval(t, e, nil, `return redis.pcall("get", "")`, "0"); !strings.Contains(got, "without declaring it") {
		t.Errorf("GET: %s", got)
	}
}

// The scripts have the shape of those that libraries send.
func TestLocksAndRateLimiters(t *testing.T) {
	const (
		consume = `redis.call('set', KEYS[1], 0, 'EX', ARGV[2], 'NX')
			local used, left = redis.call('incrby', KEYS[1], ARGV[1]), redis.call('pttl', KEYS[1])
			if left == -1 then redis.call('expire', KEYS[1], ARGV[2]) left = 1000 * ARGV[2] end
			return {used, left}`
		hit = `local window, left = tonumber(ARGV[1]), redis.call("PTTL", KEYS[1])
			if left <= 0 then redis.call("SET", KEYS[1], 1, "PX", window) return {1, window} end
			return {redis.call("INCR", KEYS[1]), left}`
		addIfThere = `if redis.call('EXISTS', KEYS[1]) == 1 then return redis.call('INCRBY', KEYS[1], ARGV[1]) end return false`
		addIfNew   = `return redis.call('exists', KEYS[1]) < 1 and redis.call('setex', KEYS[1], ARGV[2], ARGV[1])`
		release    = `local holder = redis.call("GET", KEYS[1])
			if holder == ARGV[1] then return redis.call("DEL", KEYS[1]) elseif holder == false then return -1 end return 0`
		extend = `if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
			redis.call('pexpire', KEYS[1], ARGV[2] + redis.call('pttl', KEYS[1])) return redis.call('pttl', KEYS[1])`
		obtain = `local pairsToSet = {}
			for _, key in ipairs(KEYS) do table.insert(pairsToSet, key) table.insert(pairsToSet, ARGV[1]) end
			if redis.call("msetnx", unpack(pairsToSet)) ~= 1 then
				if redis.call("getrange", KEYS[1], 0, tonumber(ARGV[2]) - 1) ~= string.sub(ARGV[1], 1, ARGV[2]) then return false end
				redis.call("mset", unpack(pairsToSet))
			end
			for _, key in ipairs(KEYS) do redis.call("pexpire", key, ARGV[3]) end
			return redis.status_reply("OK")`
	)
	type step struct{ source, args, want string }
	e := New()
	for library, steps := range map[string][]step{
		"rate-limiter-flexible": {{consume, "2 60", "[2 60000]"}, {consume, "1 99", "[3 60000]"}},
		"rate-limit-redis":      {{hit, "5000", "[1 5000]"}, {hit, "9000", "[2 5000]"}},
		"Laravel, django-redis": {{addIfThere, "1", "nil"}, {addIfNew, "5 60", "+OK"}, {addIfNew, "9 60", "nil"}, {addIfThere, "2", "7"}},
		"redsync, phpredis":     {{addIfNew, "me 1", "+OK"}, {extend, "me 500", "1500"}, {release, "you", "0"}, {release, "me", "1"}, {release, "me", "-1"}},
		"bsm/redislock":         {{obtain, "me:a 2 100", "+OK"}, {obtain, "us:a 2 100", "nil"}, {obtain, "me:b 2 300", "+OK"}, {extend, "me:b 0", "300"}},
	} {
		r := &keyop.Record{}
		for i, s := range steps {
			if got := eval(t, e, r, s.source, "1 k "+s.args); got != s.want {
				t.Errorf("%s, step %d: got %s, want %s", library, i+1, got, s.want)
			}
		}
	}
}

func TestErrorNamesItsLine(t *testing.T) {
	for _, failing := range []string{`redis.call("get")`, `local s = "a" .. nil`, `error({err = "E x"})`, `KEYS[1].x = 1`} {
		if got := eval(t, New(), nil, fmt.Sprintf("local a\n\n%s\nreturn 1", failing), "1 k"); !strings.HasSuffix(got, "@user_script:3.") {
			t.Errorf("%s: %s", failing, got)
		}
	}
}
