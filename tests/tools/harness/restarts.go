package harness

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

// RestartPause returns how long Kubernetes waits before it starts a container that has failed so many times. The first
// pause is so short that the other nodes seldom see it.
func RestartPause(failures int) time.Duration {
	if failures <= 1 {
		return 50 * time.Millisecond
	}
	return min(10*time.Second<<min(failures-2, 5), 5*time.Minute)
}

// Supervise calls start after a delay, and again after each failure, until it succeeds or ctx ends.
func Supervise(ctx context.Context, delay time.Duration, pause func(failures int) time.Duration, start func() error) {
	for failures := 1; ; failures++ {
		tasks.Sleep(ctx, delay)
		if ctx.Err() != nil || start() == nil {
			return
		}
		delay = pause(failures)
	}
}
