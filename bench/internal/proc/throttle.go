package proc

import (
	"context"
	"fmt"
	"syscall"
	"time"
)

// Throttle pauses the child at the start of each period, until ctx ends. Then the child runs again.
func (c *Child) Throttle(ctx context.Context, paused, period time.Duration) error {
	phases := []struct {
		signal syscall.Signal
		lasts  time.Duration
	}{{syscall.SIGSTOP, paused}, {syscall.SIGCONT, period - paused}}
	for next := time.Now(); ctx.Err() == nil; {
		for _, p := range phases {
			if err := c.cmd.Process.Signal(p.signal); err != nil {
				return fmt.Errorf("proc: %s: %w", c.name, err)
			}
			next = next.Add(p.lasts)
			select {
			case <-time.After(time.Until(next)):
			case <-ctx.Done():
			}
		}
	}
	return nil
}
