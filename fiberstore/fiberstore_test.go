package fiberstore

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// The rules for sessions are tested in internal/usersessions, and Fiber itself in tests/frameworks.
func TestContractOfFiber(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		s, err := New(harness.StartNodes(t, 1, nil)[0], Options{})
		must(t, err)
		want := func(key, value string) {
			t.Helper()
			got, err := s.Get(key)
			if err != nil || string(got) != value || (got == nil) != (value == "") {
				t.Errorf("got %q, %v, want %q", got, err, value)
			}
			clear(got) // it is the caller's
		}
		value, long := []byte("v"), strings.Repeat("k", 1<<20)
		must(t, s.Set("", value, 0), s.Set("empty", nil, 0), s.Set("past", value, -1), s.Delete(""), s.Delete(long))
		must(t, s.Set("short", value, time.Second), s.Set("endless", value, time.Minute), s.Set("endless", value, 0))
		want("short", "v")
		want("short", "v")
		time.Sleep(2 * time.Minute)
		for _, key := range []string{"", "empty", "past", "short", long} {
			want(key, "")
		}
		want("endless", "v")
		must(t, s.Reset(), s.Set("login", value, 0), s.Close())
		want("endless", "")
		want("login", "v")
		if err := s.EndSessions(t.Context(), "ada"); err == nil {
			t.Error("EndSessions returns nil without Options.User")
		}
	})
}
