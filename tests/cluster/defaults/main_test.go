//go:build long

// Package defaults checks that caches are right without options. Each test has a mistake that an application easily makes.
package defaults

import (
	"errors"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

var errDeclined = errors.New("declined")

func onNode(t *testing.T, f func(t *harness.Bubble, n *cluster.Node)) {
	harness.Virtual(t, func(t *harness.Bubble) { f(t, harness.StartNode(t, "solo", nil, nil)) })
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func errorOf[V any](_ V, err error) error { return err }

func wantError(t testing.TB, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("the error is %v, want one with %q", err, part)
		}
	}
}
