package compat

import (
	"strconv"
	"strings"
	"testing"
)

// differences lists where the nodes answer otherwise than Redis 7.0 on purpose. The generator sends none of this.
//
// One more depends on timing, and so has no row. A date goes to the key's owner as a time to live, and
// the travel time moves it. So EXPIREAT with GT or LT may take the same date for a later or an earlier one.
var differences = []struct {
	reason       string
	commands     []command
	ours, theirs string // how the last reply begins
}{
	{"lists are not served", lines("LPUSH k v"), "-UNSUPPORTED", ":1"},
	{"commands on several sorted sets are not served", lines("ZUNION 2 a b"), "-UNSUPPORTED", "*[]"},
	{"streams are not served", lines("XADD k 1-1 f v"), "-UNSUPPORTED", `$"1-1"`},
	{"no keyspace notification would arrive", lines("PSUBSCRIBE __key*__:*"), "-UNSUPPORTED", `*[$"psubscribe"`},
	{"a channel has at most 1 KiB", lines("PUBLISH " + strings.Repeat("c", 1025) + " v"), "-TOOLARGE", ":0"},
	{"a script with a key may run several times", eval("return redis.call('publish', 'channel', 'v')", "k"), "-UNSUPPORTED", ":0"},
	{"WATCH of several keys would need a transaction over several owners", lines("WATCH a b"), "-UNSUPPORTED", "+OK"},
	{"a client cannot confirm an invalidation", lines("CLIENT TRACKING ON"), "-ERR", "+OK"},
	{"the settings come from flags", lines("CONFIG SET timeout 0"), "-UNSUPPORTED", "+OK"},
	{"other commands on one key are not served", lines("HSTRLEN k f"), "-UNSUPPORTED unknown command", ":0"},
	{"other commands on several keys are not served", lines("SUNION a b"), "-UNSUPPORTED unknown command", "*[]"},
	{"most clients send this, and Redis 7.2 accepts it", lines("CLIENT SETINFO LIB-NAME x"), "+OK", "-ERR"},
	{"a key has at most 4 KiB", lines("SET " + strings.Repeat("k", 4097) + " v"), "-TOOLARGE", "+OK"},
	{"a value has at most 1 MiB by default", lines("SETRANGE k 1048576 v"), "-TOOLARGE", ":1048577"},
	{"a client's name has at most 1 KiB", lines("CLIENT SETNAME " + strings.Repeat("n", 1025)), "-TOOLARGE", "+OK"},
	{"a pattern's length bounds the time of a match", lines("KEYS " + strings.Repeat("*", 1025)), "-TOOLARGE", "*[]"},
	{"a reply has a limit", lines("SADD k v", "SRANDMEMBER k -100001"), "-TOOLARGE", `*[$"v"`},
	{"a time to live is cut to 100 years", lines("SET k v EX 9500000000", "TTL k"), ":315", ":9"},
	{"a script is atomic for one key only", eval("return redis.call('exists', KEYS[1]) + redis.call('exists', KEYS[2])", "a", "b"), "-STOPPED", ":0"},
	{"a script's key decides where it runs, so it must be declared", eval("return redis.call('exists', 'k')"), "-STOPPED", ":0"},
	{"the error names the command that a script lacks", eval("return redis.call('llen', KEYS[1])", "k"), "-UNSUPPORTED Unknown Redis command called from script: 'llen'", ":0"},
	{"another interpreter words Lua's own errors", eval("return 1 + {}"), "-ERR user_script:1: cannot perform", "-ERR user_script:1: attempt to perform"},
	{"scripts have no bit, struct and cmsgpack", eval("return bit.band(1, 1)"), "-UNSUPPORTED", ":1"},
	{"a script has a budget", eval("for i = 1, 3e6 do end return 1"), "-STOPPED", ":1"},
	{"each node keeps its own scripts, and clients load them again", lines("SCRIPT LOAD return", "SCRIPT EXISTS 63143b6f8007b98c53ca2149822777b3566f9241"), "*[:0]", "*[:1]"},
}

func lines(lines ...string) (commands []command) {
	for _, line := range lines {
		commands = append(commands, newCommand(strings.Fields(line)...))
	}
	return commands
}

func eval(script string, keys ...string) []command {
	return []command{newCommand(append([]string{"EVAL", script, strconv.Itoa(len(keys))}, keys...)...)}
}

// TestDifferences keeps the table true.
func TestDifferences(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	redis, nodes := startRedis(t), startPair(t)
	for _, d := range differences {
		ours, theirs := lastReply(t, nodes, d.commands), lastReply(t, pair{a: redis, b: redis}, d.commands)
		if !strings.HasPrefix(ours, d.ours) || !strings.HasPrefix(theirs, d.theirs) {
			t.Errorf("%s:\npeercache: %.300s\nwant:      %s\nRedis:     %.300s\nwant:      %s", d.reason, ours, d.ours, theirs, d.theirs)
		}
	}
}

// lastReply sends commands to an empty server. The last one goes to the second node.
func lastReply(t *testing.T, p pair, commands []command) string {
	t.Helper()
	a, err := dial(p.a, 2)
	check(t, err)
	defer a.Close()
	b, err := dial(p.b, 2)
	check(t, err)
	defer b.Close()
	last := len(commands) - 1
	_, err = a.send(append(lines("FLUSHALL"), commands[:last]...)...)
	check(t, err)
	r, err := b.send(commands[last])
	check(t, err)
	return r[0].String()
}
