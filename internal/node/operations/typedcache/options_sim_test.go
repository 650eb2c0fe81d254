//go:build long

package typedcache_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Neighbours log once how they have opened a cache differently.
func TestSimCacheOptionsDiffer(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var logs [2]harness.NodeLog
		for i := range logs {
			n := s.StartOn(s.Host(), fmt.Sprint("n", i), s.Addrs(), harness.LogTo(&logs[i]))
			s.Use(n)
			o := cluster.Options[string]{TTL: time.Duration(i+1)*time.Minute + 1}
			if i == 1 {
				o.Codec = jsonCodec[string]{}
			}
			users := harness.Open(t, n.Node, "users", o)
			harness.WaitActive(t, n.Node)
			if err := users.Set(context.Background(), "k", "v"); err != nil {
				t.Error(err)
			}
		}
		s.Agreed()
		time.Sleep(5 * time.Minute)
		for i := range logs {
			for _, want := range []string{"setting=TTL", "setting=Codec"} {
				if n := logs[i].Count("level=WARN", want, fmt.Sprint("member=n", 1-i), "cache=users"); n != 1 {
					t.Errorf("n%d logs %s %d times", i, want, n)
				}
			}
			if n := logs[i].Count("not the same"); n != 2 {
				t.Errorf("n%d logs %d differences", i, n)
			}
		}
	})
}
