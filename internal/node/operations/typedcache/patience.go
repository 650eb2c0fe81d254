package typedcache

import "time"

// Calls wait for a failover, so that they outlast a member that hangs. A RequestTimeout that the program has set replaces
// that time, except for invalidations, because a lost one leaves a stale value.

// WriteWait returns how long an invalidation may take, if that is more than RequestTimeout.
func (c *Core) WriteWait() time.Duration {
	if c.o.wait != nil {
		return c.o.wait()
	}
	return c.parts.Gate.WriteTimeout()
}

// callWait returns how long a call other than an invalidation may take, if that is more than RequestTimeout. It is
// WriteWait, unless the program has set RequestTimeout and neither AlwaysWait nor FixWait was called.
func (c *Core) callWait() time.Duration {
	if c.o.wait == nil && c.parts.LimitsCalls {
		return c.parts.RequestTimeout
	}
	return c.WriteWait()
}

// AlwaysWait lets all calls wait for a failover, whatever RequestTimeout is. Call it before the handle is used.
func (c *Core) AlwaysWait() { c.o.wait = c.parts.Gate.WriteTimeout }

// FixWait lets all calls wait up to d for a failover, whatever the size of the cluster. With 0, each call
// has only RequestTimeout, and a write whose answer is lost is not sent again. That suits a caller that
// repeats its calls itself.
func (c *Core) FixWait(d time.Duration) { c.o.wait = func() time.Duration { return d } }
