package local_test

import (
	"context"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// wantRefused checks that a cache of a type opens only with Clone, and then gives its callers what Clone returns.
func wantRefused[V any](t *testing.T, n *cluster.Node, v V, field string) {
	t.Helper()
	o := local.Options[int, *V]{Load: func(context.Context, int) (*V, error) { return &v, nil }}
	_, err := local.New(n, field, o)
	for _, want := range []string{"because " + field + " (", "Options.Clone", "local.Share"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	if _, err := cluster.NewCache(n, field, cluster.Options[int]{}); err != nil {
		t.Errorf("the refused cache keeps its name: %v", err)
	}
	other := new(V)
	for want, clone := range map[*V]func(*V) *V{&v: local.Share[*V], other: func(*V) *V { return other }} {
		o.Clone = clone
		if got, err := open(t, n, o).Get(t.Context(), 1); got != want || err != nil {
			t.Errorf("%s: got %p and the error %v, want %p", field, got, err, want)
		}
	}
}
