//go:build long

package patience

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// outwaited is longer than a node needs to lose its quorum and its patience.
const outwaited = cluster.DefaultPatience + cluster.DefaultFailover

func TestSimMinorityFailsAtOnceAfterThePatience(t *testing.T) {
	eachSeed(t, three, func(tr *trial) {
		ctx, survivor, c := context.Background(), tr.nodes[0], tr.caches[0]
		loads := 0
		load := func(context.Context, string) (string, error) {
			loads++
			return "loaded", nil
		}
		rows, err := harness.NewCache(survivor.Node, "rows", cluster.Options[string]{Load: load})
		tr.must(err)
		lists, err := local.New(survivor.Node, "lists", local.Options[string, string]{Load: load})
		tr.must(err)
		tr.Crash(true, tr.nodes[1], tr.nodes[2])
		time.Sleep(outwaited)

		begin := time.Now()
		const cause = "misses 2 of 3 members"
		_, err = c.Get(ctx, "key")
		tr.wantUnavailable("Get", err, cause)
		if errors.Is(err, cluster.ErrNotFound) {
			tr.Errorf("Get reports a miss: %v", err)
		}
		tr.wantUnavailable("Set", c.Set(ctx, "key", "value"), cause)
		tr.wantUnavailable("Delete", c.Delete(ctx, "key"), cause)
		tr.wantUnavailable("Clear", c.Clear(ctx), cause)
		tr.wantUnavailable("Delete in a local cache", lists.Delete(ctx, "key"), cause)
		for range 2 {
			_, err1 := rows.Get(ctx, "key")
			_, err2 := lists.Get(ctx, "key")
			_, err3 := c.GetOrLoad(ctx, "key", func(ctx context.Context) (string, error) { return load(ctx, "key") })
			tr.must(errors.Join(err1, err2, err3))
		}
		if took := time.Since(begin); took > 10*ms || loads != 6 {
			tr.Errorf("the calls take %v, and 6 reads load %d times", took, loads)
		}
		tr.must(survivor.Ready())
		if s := survivor.Stats(); !s.InMinority || s.Voters != 3 || !slices.Equal(s.Silent, []string{"n2", "n3"}) {
			tr.Errorf("in a minority: %v, voters: %d, silent: %v", s.InMinority, s.Voters, s.Silent)
		}
	})
}

func TestSimOneLostHostOfTwoLosesNoEntry(t *testing.T) {
	for lost := range 2 {
		simulate(t, 1, two, func(tr *trial) {
			survivor := 1 - lost
			tr.Crash(true, tr.nodes[lost])
			time.Sleep(4 * outwaited)
			if s := tr.nodes[survivor].Stats(); s.InMinority != (lost == 0) || s.InMinority && s.TieBreaker != "n1" {
				tr.Errorf("without node %d, in a minority: %v, tie-breaker: %q", lost, s.InMinority, s.TieBreaker)
			}
			tr.Join("n3")
			time.Sleep(3 * time.Second)
			tr.readAll(survivor)
		})
	}
}

// A pause is no time in a minority, so the calls of a node that resumes still wait.
func TestSimCallsWaitAfterALongPause(t *testing.T) {
	eachSeed(t, three, func(tr *trial) {
		tr.pause(0)
		time.Sleep(2 * outwaited)
		tr.resume(0)
		tr.writeAll(0, "second")
	})
}

func TestSimClientOfAMinorityFailsAtOnceAfterThePatience(t *testing.T) {
	eachSeed(t, three, func(tr *trial) {
		ctx, client := context.Background(), tr.StartClient("client", tr.Addrs())
		c, err := cluster.NewCache(client.Node, "ledger", cluster.Options[string]{})
		tr.must(err)
		tr.pause(1, 2)
		time.Sleep(outwaited + time.Second) // a member reports to its clients twice a second

		begin := time.Now()
		const cause = "misses 2 of 3 members"
		_, err = c.Get(ctx, "key")
		tr.wantUnavailable("Get", err, cause)
		if errors.Is(err, cluster.ErrNotFound) {
			tr.Errorf("Get reports a miss: %v", err)
		}
		tr.wantUnavailable("Set", c.Set(ctx, "key", "value"), cause)
		tr.wantUnavailable("Delete", c.Delete(ctx, "deleted"), cause)
		tr.wantUnavailable("Clear", c.Clear(ctx), cause)
		_, err = c.GetOrLoad(ctx, "key", func(context.Context) (string, error) { return "loaded", nil })
		tr.must(err)
		if took := time.Since(begin); took > 10*ms {
			tr.Errorf("the calls take %v", took)
		}

		tr.resume(1, 2)
		time.Sleep(recovery)
		tr.must(c.Set(ctx, "key", "value"))
	})
}

func TestSimClientOfBothSidesUsesTheMajority(t *testing.T) {
	eachSeed(t, three, func(tr *trial) {
		client := tr.StartClient("client", tr.Addrs())
		c, err := cluster.NewCache(client.Node, "ledger", cluster.Options[string]{})
		tr.must(err)
		tr.Net.Split(harness.HostsOf(tr.nodes[:1]), harness.HostsOf(tr.nodes[1:]), simnet.BlackHole)
		time.Sleep(2 * outwaited)
		if !tr.nodes[0].Stats().InMinority {
			tr.Errorf("the first node has a quorum")
		}
		tr.must(c.Set(context.Background(), "key", "value"))
	})
}
