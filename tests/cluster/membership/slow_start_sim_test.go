//go:build long

package membership

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimStartGoesOnWhileItCopies(t *testing.T) {
	simulateFleet(t, 1, 1, 1000, func(f fleet) {
		h := f.Host()
		f.throttle(h, 150<<10)
		began := time.Now()
		n, err := cluster.Start(context.Background(), f.Config("late", h, h.Process(), f.Addrs()))
		if err != nil {
			f.T.Fatal(err)
		}
		f.Use(f.SimNode(n, h))
		if took := time.Since(began); took < 40*time.Second {
			t.Errorf("the link is too fast for this test: %v", took)
		}
	})
}

func TestSimStartSaysWhatWasSlow(t *testing.T) {
	simulateFleet(t, 1, 1, 1000, func(f fleet) {
		h := f.Host()
		f.throttle(h, 150<<10)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		_, err := cluster.Start(ctx, f.Config("late", h, h.Process(), f.Addrs()))
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "slots from host1") || strings.Contains(err.Error(), "let this node in") {
			t.Errorf("Start: %v", err)
		}
	})
}

// Some slots have moved to the wave alone when all its Starts are canceled.
func TestSimCanceledStartsHandBack(t *testing.T) {
	t.Run("in memory", func(t *testing.T) { cancelStartsOfAWave(t, func() string { return "" }) })
	t.Run("with data folders", func(t *testing.T) { cancelStartsOfAWave(t, t.TempDir) })
}

func cancelStartsOfAWave(t *testing.T, dataDir func() string) {
	simulateFleet(t, 1, 2, 0, func(f fleet) {
		const entries = 200
		f.Fill(entries)
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		var starting sync.WaitGroup
		var failed atomic.Int32
		for i := range 3 {
			h := f.Host()
			if i == 0 {
				f.throttle(h, 100<<10)
			}
			cfg := f.Config(h.Name(), h, h.Process(), f.Addrs())
			cfg.DataDir = dataDir()
			starting.Go(func() {
				n, err := cluster.Start(ctx, cfg)
				if err != nil {
					failed.Add(1)
					if !strings.Contains(err.Error(), "it has taken over") {
						t.Errorf("Start does not say how far it came: %v", err)
					}
					return
				}
				f.Use(f.SimNode(n, h))
			})
		}
		old := f.All()
		harness.Eventually(t, "old copies are freed", func() bool { return old[0].Stats().Store.Owned.Entries < entries*9/10 })
		cancel()
		starting.Wait()
		if failed.Load() < 2 {
			t.Errorf("the test came too late: %d Starts have failed", failed.Load())
		}
		f.Agreed()
		f.NoneLost(entries)
	})
}

// The seed has answered, but the starved node handles that news only after its JoinWait.
func TestSimStarvedNodeDoesNotStartAlone(t *testing.T) {
	simulateFleet(t, 1, 1, 20, func(f fleet) {
		f.Change = func(c *cluster.Config) { c.JoinWait = 200 * time.Millisecond }
		joiner := f.begin()
		joiner.Stall.Stop()
		time.Sleep(time.Second)
		if node.Of(joiner).Ring()[joiner.Name()] > 0 {
			t.Error("it has begun to serve without that news")
		}
		joiner.Stall.Resume()
		f.await(joiner)
	})
}
