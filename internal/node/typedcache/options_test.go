package typedcache_test

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A name has one type on a node. Bytes are the exception, and opening them leaves nothing behind:
// demo-node opens every name that a client asks for.
func TestOneTypeAndBytes(t *testing.T) {
	n := harness.StartNode(t, "n1", nil, nil)
	raw := harness.OpenBytes(t, n, "c")
	if _, kept := node.Of(n).Typed.Types().Load("c"); kept {
		t.Error("the node remembers a name that was only opened as bytes")
	}
	numbers := harness.Open(t, n, "c", cluster.Options[int]{})
	if _, err := cluster.NewCache(n, "c", cluster.Options[string]{}); err == nil {
		t.Error("a second type is accepted")
	}
	if err := numbers.Set(t.Context(), "k", 7); err != nil {
		t.Fatal(err)
	}
	if v, err := numbers.Get(t.Context(), "k"); v != 7 {
		t.Errorf("got %v, %v", v, err)
	}
	if b, err := raw.Get(t.Context(), "k"); string(b) != "7" {
		t.Errorf("got %q, %v", b, err)
	}
}
