//go:build long

package loading_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// One node of the cluster at a time loads an old value anew. Meanwhile, and while the source is
// down, that value is served without a wait.
func TestSimFresh(t *testing.T) {
	for _, near := range []time.Duration{-1, harness.NearTTL} {
		t.Run(fmt.Sprint(near), func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Near = near
				f := &refreshing{Simulation: s}
				f.run()
			})
		})
	}
}

// refreshing is a cluster that reads one key all the time.
type refreshing struct {
	*harness.Simulation
	down        atomic.Bool // the source is
	running     atomic.Int64
	runs        atomic.Int64
	oldest      atomic.Int64 // how old a value was at most
	stopReading atomic.Bool
}

func (f *refreshing) run() {
	const fresh, takes = time.Second, 200 * time.Millisecond
	var readers sync.WaitGroup
	for i, n := range f.Cluster(5) {
		c := harness.Open(f.T, n.Node, "fresh", cluster.Options[string]{Fresh: fresh, TTL: time.Minute, Load: func(context.Context, string) (string, error) {
			return f.load(takes)
		}})
		if i == 0 {
			_, _ = c.Get(context.Background(), "k")
		}
		readers.Go(func() { f.read(c) })
	}
	for _, phase := range []struct {
		down  bool
		lasts time.Duration
		runs  int64         // at most
		age   time.Duration // of a value, at most
	}{
		{false, 12 * time.Second, 12, fresh + takes + loading.OwnerTimeout},
		{true, 6 * time.Second, 6, 8 * time.Second},
		{false, time.Second + takes + loading.OwnerTimeout, 2, 9 * time.Second}, // until the next attempt
		{false, 12 * time.Second, 12, fresh + takes + loading.OwnerTimeout},
	} {
		f.down.Store(phase.down)
		f.runs.Store(0)
		f.oldest.Store(0)
		time.Sleep(phase.lasts)
		runs, age := f.runs.Load(), time.Duration(f.oldest.Load())
		if runs > phase.runs || runs == 0 || age > phase.age {
			f.Errorf("in %v (source down: %v) the loader ran %d times, and a value was %v old", phase.lasts, phase.down, runs, age)
		}
	}
	f.stopReading.Store(true)
	readers.Wait()
}

// load returns when it has begun.
func (f *refreshing) load(takes time.Duration) (string, error) {
	f.runs.Add(1)
	if f.running.Add(1) > 1 {
		f.Errorf("two loaders run at the same time")
	}
	defer f.running.Add(-1)
	begun := time.Since(f.Start)
	time.Sleep(takes)
	if f.down.Load() {
		return "", errors.New("the source is down")
	}
	return strconv.Itoa(int(begun)), nil
}

func (f *refreshing) read(c *cluster.Cache[string]) {
	for !f.stopReading.Load() {
		asked := time.Now()
		v, err := c.Get(context.Background(), "k")
		if took := time.Since(asked); err != nil || took > 10*time.Millisecond {
			f.Errorf("a Get took %v: %v", took, err)
		}
		loaded, _ := strconv.Atoi(v)
		f.oldest.Store(max(f.oldest.Load(), int64(time.Since(f.Start))-int64(loaded)))
		time.Sleep(7 * time.Millisecond)
	}
}
