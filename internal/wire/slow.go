package wire

import "context"

// TurnsSlow waits until the call has outlasted the patience that Begin was given, and then returns true. It returns false
// as soon as the call or ctx ends. Either way Wait must follow.
//
// The connection's one timer serves this, so a call that is answered in time needs no timer of its own.
func (p *Pending) TurnsSlow(ctx context.Context) bool {
	if len(p.k.done) > 0 || p.ended { // cheaper than a select
		return false
	}
	select {
	case <-p.k.slow:
		return true
	case <-p.k.done:
		p.ended = true
	case <-ctx.Done():
	}
	return false
}

// renewPatience notes that a part of a long reply has arrived. A call is not slow while that goes on, for half of its time.
func (c *Conn) renewPatience(id uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k := *c.calls.at(id); c.calls.has(id) && k.slowAt != never {
		halfTime := k.began + (k.over-k.began)/2
		k.slowAt = max(k.slowAt, min(c.now()+k.patience, halfTime))
	}
}
