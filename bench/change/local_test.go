package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
)

var wholeTable = flag.Bool("table", false, "measure all rows of the table, and not only the first")

const (
	changesInRound = 200
	hitsPerChange  = 10
	keptKeys       = 20 // that no change names
)

// TestLocalChanges prints what a change of a local cache costs. It is a test because only tests can run in virtual time.
func TestLocalChanges(t *testing.T) {
	fmt.Println("| replicas | changes a second | round trip | a write takes longer by | of that, with locks held | hits that wait | other values dropped |")
	fmt.Println("| ---: | ---: | ---: | ---: | ---: | ---: | ---: |")
	for i, row := range []struct {
		replicas, rate int
		roundTrip      time.Duration
	}{
		{3, 20, 500 * time.Microsecond},
		{12, 300, 500 * time.Microsecond},
		{12, 300, 2 * time.Millisecond},
		{12, 2000, 500 * time.Microsecond},
		{24, 300, 500 * time.Microsecond},
		{24, 2000, 2 * time.Millisecond},
	} {
		if i > 0 && !*wholeTable {
			return
		}
		synctest.Test(t, func(t *testing.T) {
			x := startSite(t, row.replicas, row.roundTrip)
			var longer, locked []float64
			for range rounds {
				all, beforeCommit := x.measure(t, row.rate)
				longer, locked = append(longer, all), append(locked, beforeCommit)
			}
			dropped := x.queries.Load() - int64(row.replicas*keptKeys)
			fmt.Printf("| %d | %d | %g ms | %.1f ms | %.1f ms | %.0f %% | %d |\n", row.replicas, row.rate, milliseconds(row.roundTrip),
				median(longer), median(locked), 100*float64(x.waits.Load())/(rounds*changesInRound*hitsPerChange), dropped)
			if median(longer) > 1.1*milliseconds(row.roundTrip) || x.waits.Load() > 0 || dropped > 0 {
				t.Error("a change takes more than a round trip, a hit has waited, or another value was dropped")
			}
		})
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// site is a cluster on a network in memory, with a local cache on each node.
type site struct {
	nodes          []*cluster.Node
	caches         []*local.Cache[int, int]
	queries, waits atomic.Int64
}

func startSite(t *testing.T, replicas int, roundTrip time.Duration) *site {
	network := simnet.New(simnet.Config{Link: simnet.Link{Latency: roundTrip / 2}})
	t.Cleanup(network.Close)
	x := new(site)
	var join []string
	for i := range replicas {
		host := network.Host(fmt.Sprint("host", i), fmt.Sprint("127.1.0.", i+1))
		cfg := cluster.Config{Name: host.Name(), Bind: host.Addr() + ":7946", Join: join, Logger: slog.New(slog.DiscardHandler)}
		p := host.Process()
		*node.Behind(&cfg) = node.Env{Listen: p.Listen, Dial: p.Dial, Transport: p.ForMemberlist}
		n, err := cluster.Start(context.Background(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.Close() })
		c, err := local.New(n, "rows", local.Options[int, int]{Load: func(context.Context, int) (int, error) {
			return int(x.queries.Add(1)), nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		x.nodes, x.caches, join = append(x.nodes, n), append(x.caches, c), []string{n.GossipAddr()}
	}
	time.Sleep(2 * time.Second)
	for _, c := range x.caches {
		for key := range keptKeys {
			_, _ = c.Get(t.Context(), key)
		}
	}
	return x
}

// measure makes changes of different keys, and hits, at random times. It returns the mean milliseconds that Change adds
// to a commit, and those before the commit.
func (x *site) measure(t *testing.T, rate int) (all, beforeCommit float64) {
	var added, before atomic.Int64
	var calls sync.WaitGroup
	sometime := func(call func(replica int)) {
		calls.Go(func() {
			time.Sleep(rand.N(changesInRound * time.Second / time.Duration(rate)))
			call(rand.N(len(x.nodes)))
		})
	}
	for range changesInRound {
		sometime(func(replica int) {
			begun := time.Now()
			err := x.nodes[replica].Change(t.Context(), func(context.Context) error {
				before.Add(int64(time.Since(begun)))
				time.Sleep(commitTakes)
				return nil
			}, x.caches[replica].ForKeys(keptKeys+rand.N(1<<30)))
			if err != nil {
				t.Error(err)
			}
			added.Add(int64(time.Since(begun) - commitTakes))
		})
		for range hitsPerChange {
			sometime(func(replica int) {
				begun := time.Now()
				if _, err := x.caches[replica].Get(t.Context(), rand.N(keptKeys)); err != nil || time.Since(begun) > 0 {
					x.waits.Add(1)
				}
			})
		}
	}
	calls.Wait()
	return milliseconds(time.Duration(added.Load())) / changesInRound, milliseconds(time.Duration(before.Load())) / changesInRound
}
