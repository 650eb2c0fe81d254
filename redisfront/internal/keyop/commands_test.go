//go:build long

package keyop

import (
	"bufio"
	"bytes"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/resp"
	"github.com/peercache/peercache/tests/tools/transcript"
)

const testNow = 1_800_000_000_000

// apply runs a command, and checks what Op and Access promise.
func apply(t *testing.T, r *Record, args [][]byte) resp.Reply {
	t.Helper()
	op, problem := Parse(args)
	if failed(problem) {
		return problem
	}
	r.Changed, r.ExpiryChanged = false, false
	before, shared := *r, bytes.Clone(r.Stored)
	reply := op.Run(r, testNow)
	r.Flush()
	r.Passes = 0
	switch {
	case !bytes.Equal(before.Stored, shared):
		t.Errorf("%.20q changed shared bytes", args)
	case (failed(reply) || !r.Changed || op.Access <= ReadsExpiry) && !reflect.DeepEqual(*r, before):
		t.Errorf("%.20q must not change the record", args)
	case !r.ExpiryChanged && r.Expires != before.Expires:
		t.Errorf("%.20q changed Expires without saying so", args)
	case op.Access == Overwrites && !failed(reply) && !r.Exists:
		t.Errorf("%.20q overwrites, but deleted", args)
	}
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

func do(t *testing.T, r *Record, command string) string {
	t.Helper()
	return format(t, apply(t, r, transcript.Words(command)))
}

func TestRepliesAreThoseOfRedis(t *testing.T) {
	for _, name := range []string{"strings", "expiry", "collections", "sorted_sets", "floats"} {
		transcript.Check(t, "testdata/"+name+".txt", transcript.Words, func() transcript.Server {
			records := map[string]Record{}
			return func(args [][]byte) string {
				key := string(args[min(1, len(args)-1)])
				r := records[key]
				defer func() { records[key] = r }()
				return format(t, apply(t, &r, args))
			}
		})
	}
}

func TestPlainGetAndSetAllocateLittle(t *testing.T) {
	for line, most := range map[string]float64{"GET k": 0, "SET k v": 1, "SET k v EX 100": 1} {
		args := transcript.Words(line)
		r := &Record{Exists: true, Stored: []byte("old")}
		got := testing.AllocsPerRun(100, func() {
			op, _ := Parse(args)
			op.Run(r, 1)
		})
		if got > most {
			t.Errorf("%s: %v allocations, want at most %v", line, got, most)
		}
	}
}

func TestAccessIsTheCheapestThatWorks(t *testing.T) {
	for line, want := range map[string]Access{
		"GET k": Reads, "PTTL k": ReadsExpiry, "SET k v": Overwrites, "SET k v PX 1": Overwrites, "SETEX k 1 v": Overwrites,
		"SET k v NX": Edits, "SET k v XX": Edits, "SET k v GET": Edits, "SET k v KEEPTTL": Edits, "SET k v EXAT 1": Edits,
	} {
		if op, _ := Parse(transcript.Words(line)); op.Access != want || string(op.Key) != "k" {
			t.Errorf("%s: access %d to %q, want %d", line, op.Access, op.Key, want)
		}
	}
}

func TestValueCannotGrowPastTheLimit(t *testing.T) {
	long := strings.Repeat("x", 20)
	for grow, first := range map[string]string{
		"APPEND k " + long: "SET k v", "SETRANGE k 20 x": "SET k v",
		"HSET k b " + long: "HSET k a 1", "HMSET k a " + long: "HSET k a 1", "HINCRBY k " + long + " 1": "HSET k a 1",
		"SADD k b " + long: "SADD k a", "ZADD k 1 " + long: "ZADD k 1 a", "ZINCRBY k 1 b": "ZADD k 1 a",
		"INCRBYFLOAT k 1e20": "SET k 1", "HINCRBYFLOAT k a 1e20": "HSET k a 1",
	} {
		r := &Record{Limit: len(long)}
		do(t, r, first)
		if got := do(t, r, grow); !strings.HasSuffix(got, "exceeds maximum allowed size (no value may be over 20 bytes)") {
			t.Errorf("%s: %s", grow, got)
		}
	}
	if got := do(t, &Record{Limit: len(long)}, "APPEND k "+long); got != "20" {
		t.Errorf("a value at the limit: %s", got)
	}
}

func TestRandomMembersAreDistinctAndVary(t *testing.T) {
	r := &Record{}
	do(t, r, "SADD k a b c")
	seen := map[string]bool{}
	for range 1000 {
		seen[do(t, r, "SRANDMEMBER k 2")] = true
	}
	if len(seen) != 6 || seen[`["a" "a"]`] {
		t.Errorf("got %v, want the 6 ordered pairs", seen)
	}
}

func TestLimitsOfReadsAreNamed(t *testing.T) {
	r := &Record{}
	do(t, r, "SADD k "+strings.Repeat("x", 1000))
	for command, limit := range map[string]string{
		"SRANDMEMBER k -100000":                       "16777216 bytes",
		"SSCAN k 0 MATCH " + strings.Repeat("*", 257): "256 bytes",
	} {
		if got := do(t, r, command); !strings.HasPrefix(got, "-TOOLARGE") || !strings.Contains(got, limit) {
			t.Errorf("%.30s: %.100s", command, got)
		}
	}
}

// Decoding the members would allocate for each of them, or a list of all.
func TestCommandOnOneMemberDecodesNoOther(t *testing.T) {
	for fill, commands := range map[string][]string{
		"HSET": {"HGET k 7", "HEXISTS k new", "HMGET k 7 70 700", "HLEN k", "HSET k new v", "HSET k 7 v", "HINCRBY k 7 1", "HDEL k 7"},
		"SADD": {"SISMEMBER k 7", "SCARD k", "SADD k new", "SREM k 7"},
		"ZADD": {"ZSCORE k 7", "ZRANK k 7", "ZADD k 5 new", "ZINCRBY k 100 7", "ZREM k 7"},
	} {
		args, full := transcript.Words(fill+" k"), Record{}
		for i := range 10_000 {
			args = append(args, fmt.Append(nil, i), fmt.Append(nil, i))
		}
		apply(t, &full, args)
		for _, command := range commands {
			const runs = 20
			op, _ := Parse(transcript.Words(command))
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for range runs {
				r := full
				op.Run(&r, testNow)
				r.Flush()
			}
			runtime.ReadMemStats(&after)
			most := 16 << 10
			if op.Access == Edits {
				most += len(full.Stored)
			}
			if got := int(after.TotalAlloc-before.TotalAlloc) / runs; got > most {
				t.Errorf("%s allocates %d bytes, want at most %d", command, got, most)
			}
		}
	}
}

func FuzzArguments(f *testing.F) {
	for _, line := range []string{
		"ZADD k GT CH 1e3 a 0x1p-2 b", "ZRANGE k (1 +inf BYSCORE LIMIT 9223372036854775807 9223372036854775807",
		"ZREVRANGE k -9223372036854775808 9223372036854775807", "ZREVRANGEBYLEX k + (a LIMIT 1 -1", "ZPOPMAX k 9223372036854775807",
		"INCRBYFLOAT k 1e-999999999999", "INCRBYFLOAT k 0x1p2147483647", "HINCRBYFLOAT k f 1e999999999",
	} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		for _, first := range []string{"DEL k", "SET k 1.5", "HSET k f 1.5", "ZADD k 1 a 1 b inf c"} {
			r := &Record{Limit: 1 << 16}
			do(t, r, first)
			if do(t, r, line); r.Exists {
				if _, ok := Items(r.Stored); !ok {
					t.Errorf("%s after %s has stored %q", line, first, r.Stored)
				}
			}
		}
	})
}

// A quadratic search would need 10^10 comparisons for each of these commands.
func TestCommandsWithManyMembers(t *testing.T) {
	const count = 150_000
	args := transcript.Words("SADD k")
	for i := range count {
		args = append(args, fmt.Append(nil, i))
	}
	r := &Record{}
	for _, name := range []string{"SADD", "SREM"} {
		args[0] = []byte(name)
		if got := apply(t, r, args); got.Int != count {
			t.Errorf("%s: %s", name, format(t, got))
		}
	}
}
