package script

import (
	"testing"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

func TestScriptWritesItsKey(t *testing.T) {
	call, problem := New().Parse(t.Context(), [][]byte{[]byte("EVAL"), []byte(`local t = {} t[1] = 'a' .. 1
		pcall(error, 'x') redis.call('set', KEYS[1], t[1]) return redis.call('get', KEYS[1])`), []byte("1"), []byte("k")})
	if call == nil {
		t.Fatalf("%s", problem.Bytes)
	}
	var r keyop.Record
	if got := call.Run(t.Context(), &r, 1); string(got.Bytes) != "a1" || string(r.Stored) != "a1" {
		t.Errorf("reply %q, stored %q, want a1", got.Bytes, r.Stored)
	}
}
