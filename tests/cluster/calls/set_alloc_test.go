//go:build long && !race

package calls

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// With the race detector, sync.Pool forgets at random.
func TestLocalSetAllocatesOnlyItsEntryAndKey(t *testing.T) {
	ctx, value := context.Background(), make([]byte, 400)
	c := harness.OpenBytes(t, harness.StartNodes(t, 1, nil)[0], "c")
	var writes []cluster.Write[[]byte]
	for i := range 16 {
		writes = append(writes, cluster.Write[[]byte]{Key: fmt.Sprint("k", i), Value: value})
	}
	for entries, call := range map[float64]func() error{
		1:  func() error { return c.Set(ctx, "k", value) },
		16: func() error { return c.SetMany(ctx, writes) },
	} {
		if got := testing.AllocsPerRun(1000, func() {
			if err := call(); err != nil {
				t.Error(err)
			}
		}); got > 2*entries {
			t.Errorf("%v allocations for %v entries", got, entries)
		}
	}
}
