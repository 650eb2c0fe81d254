//go:build long

package sim

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A burst is a page of new, large values that all replicas show at about the same time. It is no part of a plan, because
// the number of loads is promised only without faults, and only if the links carry the page in the time that its loads are worth.
type burst struct {
	replicas, backups int
	keys, size        int
	query             time.Duration
	bandwidth         int           // of each uplink, in bytes a second
	apart             time.Duration // between the replicas' first reads
	memory            int64
	hasMarks          bool   // the cache allows Change, so each load first reads the marks of its key
	together          []bool // by replica: it reads with GetMany
}

func drawBurst(r *rand.Rand) burst {
	b := burst{
		replicas: 3 + r.IntN(3),
		backups:  1 + r.IntN(2),
		size:     20_000 << r.IntN(6),
		query:    harness.Between(r, 60*time.Millisecond, 200*time.Millisecond),
		apart:    harness.Between(r, time.Millisecond, 200*time.Millisecond),
		memory:   64 << 20 << r.IntN(3),
	}
	b.keys = min((4+r.IntN(9))<<20/b.size, 200)
	for range b.replicas {
		b.together = append(b.together, harness.OneIn(r, 3))
	}
	// At worst one replica loads all values, and sends them to their owners. Those send them to the backups and the readers.
	perUplink := b.keys * b.size * (2*b.replicas + b.backups) / b.replicas
	takes := harness.Between(r, 500*time.Millisecond, 20*b.query)
	b.bandwidth = int(float64(perUplink) / takes.Seconds())
	b.hasMarks = harness.OneIn(r, 2)
	return b
}

func TestSimBursts(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		b := drawBurst(rand.New(rand.NewPCG(seed, 0)))
		t.Logf("%+v", b)
		harness.Simulate(t, seed, simnet.LAN(), b.play)
	})
}

func (b burst) play(s *harness.Simulation) {
	s.Change = func(c *cluster.Config) { c.Backups, c.Memory = b.backups, b.memory }
	nodes := s.Cluster(b.replicas)
	s.BackedUp(b.backups)
	time.Sleep(harness.BackupLease) // until then loads wait for the leases of former owners and backups
	var loads atomic.Int64
	load := func(_ context.Context, key string) ([]byte, error) {
		loads.Add(1)
		time.Sleep(b.query)
		return b.valueOf(key), nil
	}
	o := cluster.Options[[]byte]{Load: load}
	if b.hasMarks {
		o.ChangeTimeout = 5 * time.Second
	}
	caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "images", o)
	for _, n := range nodes {
		s.Net.SetUplink(n.Host.Name(), simnet.Uplink{Bandwidth: b.bandwidth, Queue: 20 * time.Millisecond})
	}
	var page []string
	for i := range b.keys {
		page = append(page, fmt.Sprint("image", i))
	}
	visit := func() int {
		var replicas sync.WaitGroup
		for i, c := range caches {
			replicas.Go(func() { b.show(s, c, page, b.together[i]) })
			time.Sleep(b.apart)
		}
		replicas.Wait()
		return int(loads.Swap(0))
	}
	first := visit()
	next := visit()
	s.T.Logf("%d keys took %d loads, and then %d", b.keys, first, next)
	if first > b.keys*12/10 || next > b.keys/20 {
		for i, c := range caches {
			got := c.Stats()
			s.Errorf("too many: replica %d has made %d loads, of which %d stood in and %d were marked", i, got.Loads, got.LoadsStandIn, got.LoadsMarked)
		}
	}
}

func (b burst) valueOf(key string) []byte {
	value := make([]byte, b.size)
	copy(value, key)
	return value
}

func (b burst) show(s *harness.Simulation, c *cluster.Cache[[]byte], page []string, together bool) {
	get := c.Get
	if together {
		values, err := c.GetMany(context.Background(), page)
		get = func(_ context.Context, key string) ([]byte, error) { return values[key], err }
	}
	var reads sync.WaitGroup
	for _, key := range page {
		reads.Go(func() {
			if value, err := get(context.Background(), key); !bytes.Equal(value, b.valueOf(key)) {
				s.Errorf("%s has %d bytes: %v", key, len(value), err)
			}
		})
	}
	reads.Wait()
}
