package cluster_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func TestKeysPagesOnAnyNode(t *testing.T) {
	var caches []*cluster.Cache[string]
	for _, n := range clustertest.Start(t, 3) {
		c, err := cluster.NewCache(n, "keys", cluster.Options[string]{})
		if err != nil {
			t.Fatal(err)
		}
		caches = append(caches, c)
	}
	var want []string
	for i := range 500 {
		want = append(want, fmt.Sprint("key", i))
		if err := caches[0].Set(t.Context(), want[i], "v"); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(want)
	for _, count := range []int{0, 1, 7, 500, 1 << 30} {
		var got []string
		for i, cursor := 0, uint64(0); i == 0 || cursor != 0; i++ {
			keys, next, err := caches[i%3].KeysPage(t.Context(), cursor, count)
			if err != nil || count > 0 && len(keys) > count || next >= 1<<48 {
				t.Fatalf("count %d: %d keys, cursor %d, %v", count, len(keys), next, err)
			}
			got, cursor = append(got, keys...), next
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("count %d: %d keys are listed, want the %d that were set", count, len(got), len(want))
		}
	}
}
