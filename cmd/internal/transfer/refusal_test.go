//go:build long

package transfer

import (
	"context"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"
)

// cannedConn answers each command by its name.
type cannedConn struct {
	redis.Conn
	replies map[string]any
	sent    chan string
}

func canned(replies map[string]any) End {
	return End{Dial: func(context.Context) (redis.Conn, error) {
		return cannedConn{replies: replies, sent: make(chan string)}, nil
	}}
}

func (c cannedConn) Close() error                     { return nil }
func (c cannedConn) Flush() error                     { return nil }
func (c cannedConn) Receive() (any, error)            { return c.Do(<-c.sent) }
func (c cannedConn) Send(name string, _ ...any) error { c.sent <- name; return nil }

func (c cannedConn) Do(name string, _ ...any) (any, error) {
	if err, ok := c.replies[name].(redis.Error); ok {
		return nil, err
	}
	return c.replies[name], nil
}

// On a busy machine the script for a large set may run out of time. Unlike a value that is too large, it can be copied later.
func TestRefusalHasItsOwnReason(t *testing.T) {
	source := canned(map[string]any{
		"INFO": "", "SCAN": []any{[]byte("0"), []any{[]byte("key")}}, "GETRANGE": redis.Error("WRONGTYPE"),
		"TYPE": "set", "SMEMBERS": []any{[]byte("member")}, "PTTL": int64(-1),
	})
	for refusal, want := range map[redis.Error]string{
		"STOPPED the script exceeded its budget of 2s": "try again",
		"TOOLARGE the value is too large":              "over the limit of its size",

		"STOPPED the script exceeded its budget of 2000000 steps":            "too large to be written in one step",
		"STOPPED the script exceeded its budget of 67108864 bytes of memory": "too large to be written in one step",
	} {
		target := canned(map[string]any{"INFO": "", "EVAL": refusal})
		report, err := Copy(t.Context(), source, target, Options{Databases: []int{0}, Merge: true, MaxValue: 1 << 20})
		var text strings.Builder
		if report.Print(&text); err != nil || report.Missing() != 1 || !strings.Contains(text.String(), want) {
			t.Errorf("after %q: want one missing key and %q, got the error %v and\n%s", refusal, want, err, &text)
		}
	}
}

func TestDryRunClaimsNoCopy(t *testing.T) {
	source := canned(map[string]any{"INFO": "", "SCAN": []any{[]byte("0"), []any{[]byte("key")}}, "GETRANGE": []byte("v"), "PTTL": int64(-1)})
	for exists, want := range []string{"1  would be copied", "1  would not be copied: the target has"} {
		target := canned(map[string]any{"INFO": "", "EXISTS": int64(exists)})
		report, err := Copy(t.Context(), source, target, Options{Databases: []int{0}, Merge: true, DryRun: true, MaxValue: 1 << 20})
		var text strings.Builder
		if report.Print(&text); err != nil || !strings.Contains(text.String(), want) {
			t.Errorf("want %q, got the error %v and\n%s", want, err, &text)
		}
	}
}
