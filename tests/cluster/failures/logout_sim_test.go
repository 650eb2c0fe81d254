//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// More members die than there are backups. Nobody knows any longer what was deleted, so late Sets are
// refused all the same.
func TestSimLostDeletions(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		open := func(n *harness.SimNode) *cluster.Cache[string] {
			return harness.Open(s.T, n.Node, "sessions", cluster.Options[string]{KeepDeleted: time.Minute})
		}
		nodes := s.Cluster(4)
		s.BackedUp(1)
		ctx := context.Background()
		for i := range 100 {
			if err := open(nodes[3]).Delete(ctx, fmt.Sprint(i)); err != nil {
				t.Error(err)
			}
		}
		s.Kill(nodes[0])
		s.Kill(nodes[1])
		s.Agreed()
		for i := range 100 {
			if err := open(nodes[2]).Set(ctx, fmt.Sprint(i), "late"); !errors.Is(err, cluster.ErrDeleted) {
				t.Errorf("a late Set returns %v", err)
			}
		}
	})
}
