//go:build long

package lock

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The next period is due when the run is taken over, as it fails because the old run still locks a row.
func TestSimFailedTakeoverIsRepeated(t *testing.T) {
	for failures, want := range map[int32]struct {
		finished []int
		status   string
	}{2: {[]int{0, 1}, ""}, 3: {[]int{1}, "given up"}} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			var tries atomic.Int32
			x := newTrial(s, 3, time.Minute, func(ctx context.Context, r jobRun) error {
				if r.period != 0 {
					return nil
				}
				switch try := tries.Add(1); {
				case try == 1:
					tasks.Sleep(ctx, time.Hour)
				case try <= 1+failures:
					return errors.New("the row is locked")
				}
				return ctx.Err()
			})
			x.scheduleOn(s.All()...)
			x.sleepUntil(65 * time.Second)
			s.Leave(x.runner())
			time.Sleep(500 * time.Millisecond)
			if tries.Load() > 3 {
				s.Errorf("%d tries have not paused", tries.Load())
			}
			x.sleepUntil(100 * time.Second)
			x.wantFinished(want.finished...)
			x.wantStatus(want.status)
		})
	}
}
