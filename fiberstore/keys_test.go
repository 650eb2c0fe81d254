package fiberstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func userOption() Options {
	return Options{User: func(v values) string { user, _ := v["user"].(string); return user }}
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func open(t testing.TB, node *cluster.Node, o Options) *Storage {
	t.Helper()
	o.Name = "fiber" // a test may open the storage again
	s, err := New(node, o)
	must(t, err)
	return s
}

func TestTooManyPrefixesAreAnError(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, s := t.Context(), open(t, harness.StartNodes(t, 1, nil)[0], userOption())
		for i := range 10 { // cookies that name no session count for nothing
			_, err := s.Get(fmt.Sprint(i, "session:id"))
			must(t, err)
		}
		ada := gobOf(t, values{"user": "ada"})
		for _, prefix := range []string{"a:", "b:", "c:"} {
			must(t, s.Set(prefix+"session:"+prefix, ada, 0))
		}
		must(t, s.EndOtherSessions(ctx, "ada", "c:"), s.Set("d:session:id", ada, 0))
		_, listing := s.Sessions(ctx, "ada", "id")
		for _, err := range []error{listing, s.EndOtherSessions(ctx, "ada", "id"), s.WaitEnd(ctx, "id")} {
			if err == nil || !strings.Contains(err.Error(), "StorageKeyPrefix") {
				t.Errorf("the error is %v", err)
			}
		}
		if list, err := s.Sessions(ctx, "ada", ""); len(list) != 2 {
			t.Errorf("ada has %d sessions, want 2, error %v", len(list), err)
		}
	})
}
