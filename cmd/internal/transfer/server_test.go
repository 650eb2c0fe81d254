//go:build long

package transfer

import (
	"context"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"
)

const standalone = "redis_mode:standalone\r\nrole:master\r\n"

// mock is a server that answers each command by its name. A reply that is a func(args []any) any is called.
type mock map[string]any

// with returns a server with other replies for some commands.
func (m mock) with(other mock) mock {
	both := maps.Clone(m)
	maps.Copy(both, other)
	return both
}

func page(cursor string, keys ...string) []any {
	list := []any{}
	for _, key := range keys {
		list = append(list, []byte(key))
	}
	return []any{[]byte(cursor), list}
}

// inTurn gives one reply after the other, and then repeats the last.
func inTurn(replies ...any) func([]any) any {
	var calls atomic.Int64
	return func([]any) any { return replies[min(int(calls.Add(1)), len(replies))-1] }
}

var (
	oneString = mock{"INFO": standalone, "SCAN": page("0", "key"), "GETRANGE": []byte("v"), "PTTL": int64(-1)}
	oneHash   = oneString.with(mock{
		"GETRANGE": redis.Error("WRONGTYPE"), "TYPE": "hash", "HLEN": int64(2), "MEMORY": int64(100),
		"HGETALL": []any{[]byte("a"), []byte("1"), []byte("b"), []byte("2")},
	})
	accepting = mock{"INFO": standalone, "SET": "OK", "EVAL": int64(1), "SCAN": page("0", "key")}
)

// mockConn is closed by its server after an idle second, like that of a Redis with "timeout 1".
type mockConn struct {
	redis.Conn
	mock
	sent chan command
	used time.Time
}

func (c *mockConn) Close() error { return nil }
func (c *mockConn) Flush() error { return nil }

func (c *mockConn) Send(name string, args ...any) error {
	c.sent <- cmd(name, args...)
	return nil
}

func (c *mockConn) Receive() (any, error) {
	next := <-c.sent
	return c.Do(next.name, next.args...)
}

func (c *mockConn) Do(name string, args ...any) (any, error) {
	if time.Since(c.used) > time.Second {
		return nil, io.EOF
	}
	reply := c.mock[name]
	if f, ok := reply.(func([]any) any); ok {
		reply = f(args)
	}
	c.used = time.Now()
	if err, ok := reply.(error); ok {
		return nil, err
	}
	return reply, nil
}

func (m mock) end() End {
	return End{Name: "Redis", Dial: func(context.Context) (redis.Conn, error) {
		return &mockConn{mock: m, sent: make(chan command, 100), used: time.Now()}, nil
	}}
}

// copyMocks copies database 1 in virtual time, and checks that the summary and the error have a text.
func copyMocks(t *testing.T, source, target mock, want string) (report Report) {
	t.Helper()
	var text strings.Builder
	synctest.Test(t, func(t *testing.T) {
		var err error
		report, err = Copy(t.Context(), source.end(), target.end(), Options{Databases: []int{1}, Merge: true, MaxValue: 1 << 20})
		report.Print(&text)
		fmt.Fprintln(&text, "error:", err)
	})
	if !strings.Contains(text.String(), want) {
		t.Errorf("want %q, got\n%s", want, &text)
	}
	return report
}

func TestSourceIsCheckedBeforeAndAfterTheCopy(t *testing.T) {
	const replica = "redis_mode:standalone\r\nrole:slave\r\nmaster_link_status:"
	for want, source := range map[string]mock{
		"link to its primary is down":         {"INFO": inTurn(replica+"up", replica+"down")},
		"not heard from its primary for 40 s": {"INFO": replica + "up\r\nmaster_last_io_seconds_ago:40"},
		"is a node of a Redis Cluster":        {"INFO": "server_mode:cluster"},
		"is a Sentinel":                       {"INFO": redis.Error("NOPERM"), "HELLO": []any{[]byte("mode"), []byte("sentinel")}},
		"neither INFO nor HELLO":              {"INFO": redis.Error("ERR unknown command"), "HELLO": redis.Error("ERR unknown command")},
		"DENIED protected mode":               {"INFO": redis.Error("DENIED protected mode"), "HELLO": io.EOF},
	} {
		copyMocks(t, oneString.with(source), accepting, want)
	}
}

func TestEvictionsAtTheSourceAreReported(t *testing.T) {
	source := oneString.with(mock{"INFO": inTurn(standalone+"evicted_keys:5", standalone+"evicted_keys:12")})
	if report := copyMocks(t, source, accepting, "has evicted 7 keys"); report.SourceEvictions != 7 {
		t.Errorf("got %d evictions", report.SourceEvictions)
	}
}

func TestFieldWithItsOwnTimeToLiveIsReported(t *testing.T) {
	for _, c := range []struct {
		httl    any
		says    string
		missing int
		written string
	}{
		{[]any{int64(-1), int64(60)}, "1  MISSING: the times to live of single fields", 1, "[a 1 b 2]"},
		{[]any{int64(-1), int64(-1)}, "1  copied\nerror: <nil>", 0, "[a 1 b 2]"},
		{[]any{int64(-2), int64(-1)}, "1  copied\nerror: <nil>", 0, "[b 2]"},
		{[]any{int64(-2), int64(-2)}, "1  not copied: expired", 0, ""},
		{redis.Error("ERR unknown command 'HTTL'"), "1  copied\nerror: <nil>", 0, "[a 1 b 2]"},
		{redis.Error("NOPERM"), "WARNING: The user may not run HTTL", 0, "[a 1 b 2]"},
	} {
		written := ""
		target := accepting.with(mock{"EVAL": func(args []any) any {
			if args[0] == putScript {
				written = fmt.Sprintf("%s", args[6:])
			}
			return int64(1)
		}})
		report := copyMocks(t, oneHash.with(mock{"HTTL": c.httl}), target, c.says)
		if report.Missing() != c.missing || written != c.written {
			t.Errorf("after %v: %d keys are missing, and the fields are %s", c.httl, report.Missing(), written)
		}
	}
}

// slowly gives a reply after the other end has closed its idle connections.
func slowly(reply any) func([]any) any {
	return func([]any) any {
		time.Sleep(2 * time.Second)
		return reply
	}
}

func TestIdleConnectionIsReplaced(t *testing.T) {
	var selects atomic.Int64
	target := accepting.with(mock{"SELECT": func([]any) any { return selects.Add(1) }})
	copyMocks(t, oneString.with(mock{"SCAN": slowly(page("0", "key"))}), target, "1  copied\nerror: <nil>")
	if selects.Load() < 2 {
		t.Error("the new connection has not selected the database")
	}
	copyMocks(t, oneString, accepting.with(mock{"SET": slowly("OK")}), "1  copied\nerror: <nil>")

	restarted := oneString.with(mock{"INFO": inTurn(standalone+"run_id:a", standalone+"run_id:b")})
	copyMocks(t, restarted, accepting.with(mock{"SET": slowly("OK")}), "was restarted")
}

// A cursor of one process would skip keys in another.
func TestScanGoesOnOnlyInTheSameProcess(t *testing.T) {
	for info, wantError := range map[string]bool{standalone + "run_id:a": false, standalone: true} {
		synctest.Test(t, func(t *testing.T) {
			c, err := open(t.Context(), mock{"INFO": info, "SCAN": inTurn(page("7", "a"), page("0", "b"))}.end())
			if err != nil {
				t.Fatal(err)
			}
			defer c.close()
			err = c.scan(nil, func([][]byte) error {
				time.Sleep(2 * time.Second)
				return nil
			})
			if gotError := err != nil; gotError != wantError {
				t.Errorf("with %q: got %v", info, err)
			}
		})
	}
}

// A full target may evict a key between the write that finds it and the write that replaces it.
func TestKeyGoesBeforeItIsReplaced(t *testing.T) {
	for third, want := range map[any]outcome{"OK": copied, redis.Error("DELETED"): deleted, nil: contended} {
		target := accepting.with(mock{"SET": inTurn(nil, nil, third)})
		synctest.Test(t, func(t *testing.T) {
			report, err := Copy(t.Context(), oneString.end(), target.end(), Options{Databases: []int{0}, Overwrite: true, MaxValue: 1 << 20})
			if err != nil || report.counts[want] != 1 || report.Seen() != 1 {
				t.Errorf("after %v: got %v and %v, want %v", third, report.counts, err, want)
			}
		})
	}
}
