package calls

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A GetMany uses the lists and buffers of earlier ones again. No result may show that.
func TestGetManyResultsAreIndependent(t *testing.T) {
	nodes := clustertest.Start(t, 3, func(c *cluster.Config) { c.NearTTL = -1 })
	c := harness.Open(t, nodes[0], "c", cluster.Options[string]{})
	const rounds, count = 6, 60
	key := func(round, i int) string { return fmt.Sprint(round, "/", i) }
	want := func(round, i int) string { return strings.Repeat(key(round, i), (round+i)%3) } // "": not stored
	var results []map[string]string
	for round := range rounds {
		var keys []string
		for i := range count {
			if keys = append(keys, key(round, i)); want(round, i) == "" {
				continue
			}
			if err := c.Set(t.Context(), keys[i], want(round, i)); err != nil {
				t.Fatal(err)
			}
		}
		got, err := c.GetMany(t.Context(), keys)
		if err != nil || len(got) != count*2/3 {
			t.Fatalf("round %d: got %d values, %v, want %d", round, len(got), err, count*2/3)
		}
		results = append(results, got)
	}
	for round, got := range results {
		for i := range count {
			if v := got[key(round, i)]; v != want(round, i) {
				t.Errorf("%s is %q, want %q", key(round, i), v, want(round, i))
			}
		}
	}
}
