package recipes

import (
	"context"
	"errors"
	"os"
	"regexp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func mayTry(ctx context.Context, attempts *cluster.Cache[int], address string) bool {
	n, err := cluster.Add(ctx, attempts, address, 1)
	if errors.Is(err, cluster.ErrUnavailable) { // as after a failover; counting twice is harmless here
		n, err = cluster.Add(ctx, attempts, address, 1)
	}
	return err != nil || n <= 5 // fails open
}

func TestGuideHasThisLimiter(t *testing.T) {
	function := regexp.MustCompile(`(?sm)^func mayTry\(.*?^}`)
	guide, err := os.ReadFile("../../../docs/guide.md")
	must(t, err)
	own, err := os.ReadFile("limiter_test.go")
	must(t, err)
	if got, want := string(function.Find(guide)), string(function.Find(own)); got != want {
		t.Errorf("the guide has\n%s\nand the test has\n%s", got, want)
	}
}

func TestLimiterHoldsWhileAReplicaHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 3, asInProduction)
		attempts, err := cluster.NewCache(nodes[0], "attempts", cluster.Options[int]{TTL: time.Minute})
		must(t, err)
		var passed atomic.Int64
		try := func(address string) {
			if mayTry(t.Context(), attempts, address) {
				passed.Add(1)
			}
		}
		for range 5 {
			forKeys(try)
		}
		if got := passed.Swap(0); got != 5*30 {
			t.Errorf("%d attempts within the limit pass", got)
		}
		clustertest.Pause(t, nodes[2])
		forKeys(func(address string) { forKeys(func(string) { try(address) }) })
		if got := passed.Load(); got != 0 {
			t.Errorf("%d attempts over the limit pass", got)
		}
	})
}
