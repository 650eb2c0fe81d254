package simnet

import "time"

// wallClock is a host's clock for the time of day. It may be wrong, drift and jump.
// Network.mu guards it.
type wallClock struct {
	ahead time.Duration // of the true time, when since was
	drift float64       // seconds gained in each second
	since time.Duration // on the network's clock
}

func (w *wallClock) error(now time.Duration) time.Duration {
	return w.ahead + time.Duration(float64(now-w.since)*w.drift)
}

// Now returns the time of day on the host. Only this clock can be wrong: all hosts share
// the monotonic clock of the bubble.
func (h *Host) Now() time.Time {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	now := h.net.now()
	return h.net.start.Add(now + h.clock.error(now))
}

// SetClock sets the host's wall clock ahead of the true time, or behind it if ahead is
// negative. From then on it gains drift seconds in each second.
func (h *Host) SetClock(ahead time.Duration, drift float64) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.clock = wallClock{ahead: ahead, drift: drift, since: h.net.now()}
}

// JumpClock moves the host's wall clock by a duration.
func (h *Host) JumpClock(by time.Duration) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	h.clock.ahead += by
}
