//go:build long

package calls

import (
	"context"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// Set copies the bytes that it is given.
func TestSetCopies(t *testing.T) { harness.Virtual(t, testSetCopies) }

func testSetCopies(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, nil)
	caches := harness.OpenAll(t, nodes, "c")
	for _, key := range []string{"a", "b", "c", "d"} {
		b := []byte("value")
		if err := caches[0].Set(ctx, key, b); err != nil {
			t.Fatal(err)
		}
		copy(b, "XXXXX")
		for _, c := range caches {
			if v, err := c.Get(ctx, key); string(v) != "value" {
				t.Errorf("%q, %v", v, err)
			}
		}
	}
}
