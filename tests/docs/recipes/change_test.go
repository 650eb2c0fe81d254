//go:build long

package recipes

import (
	"context"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// secondsIn returns the seconds that a pattern finds in a file, or 0.
func secondsIn(t *testing.T, file, pattern string) time.Duration {
	text, err := os.ReadFile("../../../" + file)
	must(t, err)
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		return 0
	}
	seconds, err := time.ParseDuration(string(found[1]) + "s")
	must(t, err)
	return seconds
}

// startWithLongFailover starts a cluster with the default Failover of over 16 members.
func startWithLongFailover(t *testing.T) []*cluster.Node {
	if slow.IsLong() {
		return clustertest.Start(t, 18, asInProduction)
	}
	return clustertest.Start(t, 3, asInProduction, func(c *cluster.Config) { c.Failover = 5 * time.Second })
}

func TestTimesOfBeginChangeOutlastAFailover(t *testing.T) {
	for _, file := range []string{"docs/database.md", "cluster/example_change_test.go"} {
		deadline := secondsIn(t, file, `(\d+)\*time.Second\) //.*shorter than ChangeTimeout`)
		if deadline == 0 || deadline >= local.DefaultChangeTimeout {
			t.Errorf("%s: the deadline is %v, and ChangeTimeout %v", file, deadline, local.DefaultChangeTimeout)
		}
		harness.InBubble(t, func(t *testing.T) {
			nodes := startWithLongFailover(t)
			load := func(context.Context, string) (int, error) { return 12, nil }
			var rows *local.Cache[string, int]
			var sums *cluster.Cache[int]
			for _, node := range nodes {
				var err error
				rows, err = local.New(node, "rows", local.Options[string, int]{Load: load})
				must(t, err)
				sums, err = cluster.NewLoadingCache(node, "sums", cluster.Options[int]{Load: load})
				must(t, err)
				forKeys(func(id string) {
					_, _ = rows.Get(t.Context(), id)
					_, _ = sums.Get(t.Context(), id)
				})
			}
			time.Sleep(time.Second)
			clustertest.Pause(t, nodes[0])
			forKeys(func(id string) {
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				defer cancel()
				change, err := nodes[len(nodes)-1].BeginChange(ctx, rows.ForKeys(id), sums.ForKeys(id))
				if err == nil {
					err = change.Commit(ctx, context.Context.Err)
				}
				if err != nil {
					t.Errorf("%s: %v", file, err)
				}
			})
		})
	}
}
