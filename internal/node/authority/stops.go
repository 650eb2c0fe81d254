package authority

import "time"

// AwakeFor is the longest stop that a node need not notice. Gossip takes at least two seconds
// to report a silent member dead. So after a shorter stop the node is still in every table.
const AwakeFor = time.Second

// Awake notes that the process runs.
func (a *Authority) Awake(now time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.awakeUntil = now + AwakeFor
	a.publish()
}

// Overdue reports whether the process was stopped and the node has not noticed it yet.
func (a *Authority) Overdue() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clock.Uptime() > a.awakeUntil
}

// Behind reports whether the process was stopped, and the node does not know yet what it missed.
func (a *Authority) Behind() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stopped || a.clock.Uptime() > a.awakeUntil
}

// waking reports whether the node is behind, or has caught up less than FenceFor ago.
func (a *Authority) waking() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.clock.Uptime()
	return a.stopped || now > a.awakeUntil || now < a.wakingUntil
}

// Suspend ends the node's authority until CaughtUp, and returns the number of the stop.
func (a *Authority) Suspend() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stopped = true
	a.stops++
	a.publish()
	return a.stops
}

// CaughtUp ends a stop. It returns false if there was another since.
func (a *Authority) CaughtUp(stop uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stops != stop {
		return false
	}
	a.stopped, a.wakingUntil = false, a.clock.Uptime()+FenceFor
	a.publish()
	return true
}

// Stops returns how many stops the node has noticed, and whether it is still catching up.
func (a *Authority) Stops() (count uint64, catchingUp bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stops, a.stopped
}
