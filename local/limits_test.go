//go:build long

package local_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestValuesOverALimitAreReturnedButNotKept(t *testing.T) {
	for name, test := range map[string]struct{ keyBytes, tagBytes, tags, entries int }{
		"at all limits": {4096, 16 << 10, 1, 1},
		"the most tags": {1, 1, 10_000, 1},
		"a long key":    {4097, 1, 1, 0},
		"a long tag":    {1, 16<<10 + 1, 1, 0},
		"too many tags": {1, 1, 10_001, 0},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
				tag := strings.Repeat("t", test.tagBytes)
				c := open(t, n, local.Options[string, int]{
					Load:    func(context.Context, string) (int, error) { return 7, nil },
					KeyTags: func(string) []string { return []string{tag} },
					Tags:    func(string, int) []string { return slices.Repeat([]string{tag}, test.tags-1) },
				})
				got, err := c.Get(t.Context(), strings.Repeat("k", test.keyBytes))
				if s := c.Stats(); got != 7 || err != nil || int(s.Entries) != test.entries || int(s.NotStored) != 1-test.entries {
					t.Errorf("got %d and the error %v, and the counters are %+v", got, err, s)
				}
				if err := c.InvalidateTags(t.Context(), tag); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestGetManyHoldsOneBatchOfMisses(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		keys := numbers(50_000)
		var atEnd int64
		c := open(t, n, options{Size: 100, LoadMany: func(_ context.Context, some []int) (map[int]int, error) {
			if slices.Contains(some, len(keys)-1) {
				atEnd = harness.Heap()
			}
			return nil, nil
		}})
		before := harness.Heap()
		if got, err := c.GetMany(t.Context(), keys); len(got) != 0 || err != nil {
			t.Fatalf("got %d values and the error %v", len(got), err)
		}
		if perKey := (atEnd - before) / int64(len(keys)); atEnd == 0 || perKey > 100 {
			t.Errorf("the call holds %d bytes for each key", perKey)
		}
	})
}

func TestGetManyLoadsAndClonesARepeatedKeyOnce(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		clones := 0
		clone := func(v int) int {
			clones++
			return v
		}
		for _, o := range []options{{Load: db.load, NegativeTTL: -1}, {Load: db.load, NegativeTTL: -1, Clone: clone}} {
			c := open(t, n, o)
			for range 2 {
				if got, err := c.GetMany(t.Context(), slices.Repeat([]int{1, -1}, 300)); len(got) != 1 || err != nil {
					t.Fatalf("got %v and the error %v", got, err)
				}
			}
		}
		if queries := db.queries.Load(); queries != 6 || clones != 2 {
			t.Errorf("%d queries and %d clones", queries, clones)
		}
	})
}
