//go:build long

package loads

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestLoadingCacheWithoutALoader(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, n := context.Background(), harness.StartNodes(t, 1, nil)[0]
		c, err := cluster.NewLoadingCache(n, "rows", cluster.Options[int]{})
		if err != nil {
			t.Fatal(err)
		}
		row := 1
		query := func(context.Context) (int, error) { return row, nil }
		_, _ = c.GetOrLoad(ctx, "a", query)
		row = 2
		if got, err := c.GetOrLoad(ctx, "a", query); got != 1 {
			t.Errorf("before the change, got %d, %v", got, err)
		}
		if err := n.Change(ctx, func(context.Context) error { return nil }, c.ForKeys("a")); err != nil {
			t.Fatal(err)
		}
		if got, err := c.GetOrLoad(ctx, "a", query); got != 2 {
			t.Errorf("after the change, got %d, %v", got, err)
		}
		if _, err := c.GetOrLoad(ctx, "b", func(context.Context) (int, error) { return 0, sql.ErrNoRows }); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("a missing row: %v", err)
		}
		_, ofOne := c.Get(ctx, "a")
		_, ofMany := c.GetMany(ctx, []string{"a"})
		for _, err := range []error{ofOne, ofMany} {
			if !strings.Contains(fmt.Sprint(err), "call GetOrLoad") {
				t.Errorf("a read without a loader returns %v", err)
			}
		}
		if failed := c.Stats().FailedReads; failed != 2 {
			t.Errorf("%d reads are counted as failed", failed)
		}
	})
}
