package typedcache

import (
	"time"

	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/protocol"
)

// With Options.TTLOf, a value has an expiry that nothing may extend. Nodes share no clock, so a write carries the time
// that is left. The caller computes that anew for each attempt, and the owner counts it from the arrival of the write.
// Messages take time too, so the value's TTL is shortened a little to make up for that.

const (
	travelShare = 100 // a value's TTL is shortened by 1/travelShare, but by maxTravel at most
	maxTravel   = time.Second
)

// lifeOf returns the time to live that Options.TTLOf allows a value. It is at most ttl, unless that is 0.
func (c *Core) lifeOf(key string, v Value, ttl time.Duration) time.Duration {
	if c.o.TTLOf == nil {
		return ttl
	}
	life := min(c.o.TTLOf(key, v), gate.MaxTTL)
	life = max(life-min(life/travelShare, maxTravel), protocol.AtOnce)
	if ttl > 0 {
		return min(life, ttl)
	}
	return life
}

// limitLife applies Options.TTLOf to a write, unless its call has the option TTL.
func (c *Core) limitLife(key string, v Value, opts []SetOption, o *calls.WriteOp) {
	if c.o.TTLOf != nil && !hasTTL(opts) {
		c.parts.Calls.Bound(o, c.lifeOf(key, v, o.Write.TTL))
	}
}

// limitEdit applies Options.TTLOf to the write of an Edit. If the Edit has kept the old expiry, that stays
// unless TTLOf allows less.
func (c *Core) limitEdit(key string, v Value, w *result) {
	if c.o.TTLOf == nil {
		return
	}
	life := c.lifeOf(key, v, w.Write.TTL)
	end := time.Now().Add(life)
	if w.expires.IsZero() || end.Before(w.expires) {
		w.expires, w.Write.KeepsExpiry = end, false
	}
	c.parts.Calls.Bound(&w.WriteOp, max(time.Until(w.expires), protocol.AtOnce))
}

// hasEnd reports whether a value has an expiry. It is false for a loaded value that the cache could not store.
func hasEnd(f *calls.Found) bool { return f.Expires != 0 && f.Basis != loading.UnfitBasis }

// hasEnded reports whether a value has expired since the call has got it.
func hasEnded(f *calls.Found, now time.Duration) bool { return hasEnd(f) && now >= f.Expires }
