//go:build long

package loads

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A soft lock lasts as long as its writer says. So a replica with a shorter ChangeTimeout, such as the default of
// v0.14.0, stores nothing during a commit that uses all of the writer's default.
func TestSimDefaultChangeTimeoutBesideAShorterOne(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx, nodes := context.Background(), s.Cluster(3)
		s.Settled()
		var row atomic.Int64
		load := func(context.Context, string) (int, error) { return int(row.Load()), nil }
		open := func(n *harness.SimNode, timeout time.Duration) []cache {
			own, errOwn := local.New(n.Node, "local", local.Options[string, int]{Load: load, ChangeTimeout: timeout})
			shared, errShared := cluster.NewLoadingCache(n.Node, "shared", cluster.Options[int]{Load: load, ChangeTimeout: timeout})
			if err := errors.Join(errOwn, errShared); err != nil {
				s.T.Fatal(err)
			}
			return []cache{own, shared}
		}
		writer, reader := open(nodes[0], 0), open(nodes[1], 5*time.Second)
		wantRow := func() {
			for _, c := range reader {
				if got, err := c.Get(ctx, "row"); got != int(row.Load()) || err != nil {
					s.Errorf("%T: the source has %d, and the cache returns %d, %v", c, row.Load(), got, err)
				}
			}
		}
		change, err := nodes[0].BeginChange(ctx, writer[0].ForKeys("row"), writer[1].ForKeys("row"))
		if err != nil {
			s.T.Fatal(err)
		}
		time.Sleep(9 * time.Second)
		err = change.Commit(ctx, func(ctx context.Context) error {
			for range 9 {
				time.Sleep(time.Second)
				wantRow()
				row.Add(1)
			}
			wantRow()
			return ctx.Err()
		})
		if err != nil {
			s.Errorf("a commit of 9 s returns %v", err)
		}
	})
}
