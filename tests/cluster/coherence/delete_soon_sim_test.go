//go:build long

package coherence

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/examples/deletesoon"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// catalog uses the recipe of docs/database.md for writers that do not wait.
type catalog struct {
	products *local.Cache[int64, int32]
	deletes  sync.WaitGroup
}

func (c *catalog) deleteSoon(id int64) { deletesoon.DeleteSoon(&c.deletes, c.products, id) }

func TestSimRecipeWaitsForNoSlowReplica(t *testing.T) {
	deleteBesideASlowReplica(t, 10_000, (*catalog).deleteSoon, func(s *harness.Simulation, c *catalog, m *health.Monitor) {
		v := m.Verdict(context.Background())
		if failed := c.products.Stats().FailedWrites; failed > 0 || v.Level == health.Red {
			s.Errorf("%d writes have failed, and the verdict is %+v", failed, v)
		}
	})
}

// Each of these deletes fails, so debts arrive all the time.
func TestSimPaidDebtsDoNotAddUp(t *testing.T) {
	withDeadline := func(c *catalog, id int64) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
		defer cancel()
		_ = c.products.Delete(ctx, id)
	}
	deleteBesideASlowReplica(t, 2000, withDeadline, func(s *harness.Simulation, c *catalog, _ *health.Monitor) {
		if c.products.Stats().RemovalsPending != 1 {
			s.Errorf("the writer has no debt")
		}
	})
}

// deleteBesideASlowReplica changes 300 rows a second. It calls check just after the last one.
func deleteBesideASlowReplica(t *testing.T, keys int64, remove func(*catalog, int64), check func(*harness.Simulation, *catalog, *health.Monitor)) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		ctx, nodes := context.Background(), s.Cluster(3)
		s.BackedUp(1)
		rows := make([]atomic.Int32, keys)
		load := func(_ context.Context, id int64) (int32, error) { return rows[id].Load(), nil }
		var replicas []*catalog
		for _, n := range nodes {
			products := openLocal(s.T, n.Node, "products", local.Options[int64, int32]{Load: load, Size: 2 * int(keys)})
			replicas = append(replicas, &catalog{products: products})
			health.Watch(n.Node)
		}
		writer, late := replicas[0], replicas[2]
		expectAll := func(want int32) {
			for id := range keys {
				if got, err := late.products.Get(ctx, id); got != want || err != nil {
					s.T.Fatalf("row %d is %d, %v; want %d", id, got, err, want)
				}
			}
		}
		expectAll(0)
		s.MoveAway(nodes[2], 60*time.Millisecond)

		var requests sync.WaitGroup
		for id := range keys {
			time.Sleep(time.Second / 300)
			requests.Go(func() {
				begun := time.Now()
				rows[id].Add(1)
				remove(writer, id)
				if took := time.Since(begun); took > 10*time.Millisecond {
					s.Errorf("a write has waited for %v", took)
				}
			})
		}
		check(s, writer, health.Watch(nodes[0].Node))
		requests.Wait()
		writer.deletes.Wait()
		s.Leave(nodes[0])
		expectAll(1)
		for _, c := range replicas {
			if stats := c.products.Stats(); stats.Drops > 0 || stats.RemovalsPending > 0 {
				s.Errorf("a replica has dropped its values %d times, and has %d pending removals", stats.Drops, stats.RemovalsPending)
			}
		}
	})
}
