//go:build long

package coherence

import (
	"context"
	"flag"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

var trafficScale = flag.Int("traffic-scale", 1, "multiplies the keys and the callers of the tests of near copies; 80 is a catalogue of 20,000 items")

// traffic is a load on all replicas, measured after it has warmed up.
type traffic struct {
	replicas, keys int
	writeOneIn     int
	zipf           bool
	every, warmUp  time.Duration // of each caller
}

// row is an item in the database.
type row struct {
	writing          atomic.Bool
	value, confirmed atomic.Int64
}

// run returns the share of local calls, and the messages of a call. It reports stale reads.
func (tr traffic) run(t *testing.T, near time.Duration) (local, messages float64) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Near = near
		s.Change = func(c *cluster.Config) { c.Memory, c.Failover = 0, cluster.MaxFailover } // fewer heartbeats to simulate
		nodes := harness.OnlyNodes(s.Cluster(tr.replicas))
		rows := make([]row, tr.keys**trafficScale)
		caches := harness.OpenEach(s.T, nodes, "items", cluster.Options[int64]{TTL: time.Hour, Load: func(_ context.Context, key string) (int64, error) {
			i, err := strconv.Atoi(key)
			return rows[i].value.Load(), err
		}})
		tr.call(s, caches, rows, tr.warmUp)
		localBefore, messagesBefore := countTraffic(nodes)
		calls := tr.call(s, caches, rows, 20*time.Second)
		local, messages = countTraffic(nodes)
		local, messages = (local-localBefore)/calls, (messages-messagesBefore)/calls
	})
	t.Logf("%d replicas, NearTTL %v: %.1f %% local, %.3f messages a call", tr.replicas, near, 100*local, messages)
	return local, messages
}

// call makes calls for a time, and returns their number.
func (tr traffic) call(s *harness.Simulation, caches []*cluster.Cache[int64], rows []row, d time.Duration) float64 {
	callers := len(caches) * *trafficScale
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(caller), uint64(d)))
			tick := time.Tick(tr.every)
			for range d / tr.every {
				<-tick
				i := r.IntN(len(rows))
				if tr.zipf {
					i = int(math.Pow(float64(len(rows)), r.Float64()))
				}
				rows[i].use(s, caches[caller%len(caches)], strconv.Itoa(i), harness.OneIn(r, tr.writeOneIn))
			}
		})
	}
	wg.Wait()
	return float64(callers) * float64(d/tr.every)
}

func (r *row) use(s *harness.Simulation, c *cluster.Cache[int64], key string, writes bool) {
	if writes && r.writing.CompareAndSwap(false, true) {
		defer r.writing.Store(false)
		if err := c.Set(s.T.Context(), key, r.value.Add(1)); err != nil {
			s.Errorf("Set: %v", err)
		}
		r.confirmed.Add(1)
		return
	}
	least := r.confirmed.Load()
	if got, err := c.Get(s.T.Context(), key); err != nil || got < least {
		s.Errorf("Get returns %d and %v, after %d was written", got, err, least)
	}
}

func countTraffic(nodes []*cluster.Node) (local, messages float64) {
	for _, n := range nodes {
		stats := n.Stats()
		local += float64(stats.Caches["items"].HitsOwned + stats.Caches["items"].HitsNear)
		for _, count := range stats.Messages {
			messages += float64(count)
		}
		for _, kind := range []string{"get", "set", "loaded"} {
			messages += 2 * float64(stats.Requests[kind])
		}
	}
	return local, messages
}

func TestSimNearCatalogue(t *testing.T) {
	catalogue := traffic{replicas: 12, keys: 250, writeOneIn: 1000, zipf: true, every: 80 * time.Millisecond, warmUp: 3 * time.Minute}
	if local, messages := catalogue.run(t, 0); local < 0.95 || messages > 0.15 {
		t.Errorf("want 95 %% local, and 0.15 messages a call")
	}
}

// Most of these sessions are written before the same replica reads them again.
func TestSimNearSessionsCostNoMore(t *testing.T) {
	sessions := traffic{replicas: 6, keys: 250, writeOneIn: 4, every: 100 * time.Millisecond, warmUp: 40 * time.Second}
	_, plain := sessions.run(t, harness.NearTTL)
	if _, messages := sessions.run(t, 0); messages > 1.01*plain {
		t.Errorf("%.3f messages a call, and %.3f without extensions", messages, plain)
	}
}
