package wire

import (
	"math"
	"time"
)

// Each call has a deadline, but nearly all are answered long before. A timer for each call
// would cost as much as the rest of the call. So a connection has one timer, set to the
// earliest deadline.

// dueApart is the shortest time between two rounds of late calls. Some calls end that much
// later.
const dueApart = time.Millisecond

var errLate = notAnswered(ErrTimeout)

// due is the timer. Conn.mu guards it.
type due struct {
	timer *time.Timer
	at    time.Duration // on the connection's clock
}

const never time.Duration = math.MaxInt64

// now returns the time on the connection's own clock.
func (c *Conn) now() time.Duration { return time.Since(c.born) }

// expect sets the timer for a call with the deadline over. The caller holds mu.
func (c *Conn) expect(over, now time.Duration) {
	if over < c.due.at {
		c.due.at = over
		c.due.timer.Reset(over - now)
	}
}

// overdue ends the calls whose deadline has passed, and tells the callers of slow ones.
func (c *Conn) overdue() {
	c.mu.Lock()
	now, next := c.now(), never
	slow := false
	late := c.calls.takeAll(func(k *call) bool {
		if k.slowAt <= now {
			k.slowAt, slow = never, true
			k.slow <- struct{}{}
		}
		if k.over <= now && k.more != nil {
			k.over = now + k.more()
		}
		if k.over > now {
			next = min(next, k.over, k.slowAt)
		}
		return k.over <= now
	})
	if len(late) > 0 || slow {
		next = max(next, now+dueApart)
	}
	c.due.at = never
	c.expect(next, now)
	c.mu.Unlock()
	for _, k := range late {
		k.err, k.at = errLate, now
		k.done <- struct{}{}
	}
}
