//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// withEmptiedExtras stores locks that only two new replicas hold, and then fills the old ones, which empties their extra backups.
func withEmptiedExtras(t *testing.T, story func(r release, fresh []*harness.SimNode, locks *cluster.Cache[string], keys []string)) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		s.Change = func(c *cluster.Config) { c.Memory = 5 << 20 }
		r := oldCluster(s, 3)
		fresh := r.add(2)
		s.BackedUp(1)
		locks := harness.OpenEach(s.T, harness.OnlyNodes(s.All()), "locks", cluster.Options[string]{NeverEvict: true})[0]
		var keys []string
		for i := 0; len(keys) < 5; i++ {
			key := fmt.Sprint("lock", i)
			if len(r.old[0].Where("locks", key).Backups) == 2 {
				keys = append(keys, key)
			}
		}
		for _, key := range keys {
			if err := locks.Set(ctx, key, "first"); err != nil {
				s.Errorf("%v", err)
			}
		}
		for i := range 1500 {
			_ = r.old[0].Keep.Set(ctx, harness.Kept(i), make([]byte, 10<<10)) // some are evicted
		}
		story(r, fresh, locks, keys)
	})
}

func TestSimEmptiedExtraBackupIsNoCopy(t *testing.T) {
	withEmptiedExtras(t, func(r release, fresh []*harness.SimNode, locks *cluster.Cache[string], keys []string) {
		ctx := context.Background()
		for _, n := range fresh {
			n.Freeze()
		}
		r.Apart(r.old)
		for _, key := range keys {
			if err := locks.Set(ctx, key, "second", cluster.IfAbsent()); !errors.Is(err, cluster.ErrUnavailable) {
				r.Errorf("a claim while the holders are silent: %v", err)
			}
		}
		for _, n := range fresh {
			n.Thaw()
		}
		r.Agreed()
		for _, key := range keys {
			if holder, err := locks.Get(ctx, key); holder != "first" {
				r.Errorf("afterwards the holder is %q, %v", holder, err)
			}
		}
	})
}

func TestSimLossBesideEmptiedExtraBackupsIsCounted(t *testing.T) {
	withEmptiedExtras(t, func(r release, fresh []*harness.SimNode, _ *cluster.Cache[string], _ []string) {
		r.Crash(false, fresh...)
		r.Agreed()
		if !slices.ContainsFunc(r.old, func(n *harness.SimNode) bool { return n.Stats().SlotsLost > 0 }) {
			r.Errorf("no node counts a lost slot")
		}
	})
}

// Only the first replica is old when the deploy begins.
func TestSimDeployAfterAStaggeredStartSparesTheFirst(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		r := release{s, s.Cluster(1)}
		time.Sleep(20 * time.Second)
		later := r.add(5)
		time.Sleep(roster.NewFor - 19*time.Second)
		before := slotsOf(r.old[0])
		for _, n := range later {
			r.add(1)
			s.Leave(n)
			s.Agreed()
			if now := slotsOf(r.old[0]); 2*now > 3*before {
				s.Errorf("the first replica holds %d slots, and held %d", now, before)
			}
		}
	})
}
