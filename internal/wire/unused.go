package wire

import (
	"context"
	"time"
)

// AwaitUnused waits until a whole period has passed in which this side had no call in flight, and neither
// side sent a request or a message. That takes up to two periods after the last use. It returns false if
// ctx or the connection ends first.
func (c *Conn) AwaitUnused(ctx context.Context, period time.Duration) bool {
	tick := time.NewTicker(period)
	defer tick.Stop()
	c.takeUsed()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-c.done:
			return false
		case <-tick.C:
		}
		if !c.takeUsed() {
			return true
		}
	}
}

// takeUsed reports whether the connection was used since the last call.
func (c *Conn) takeUsed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	used := c.used
	c.used = c.calls.count > 0
	return used
}
