package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
)

// A cache may keep its deletions: for WriteCall.Keep after one, it refuses plain writes of the key.
// The refusal is certain if the owner has the tombstone, or remembers the tag. It is in doubt
//
//   - for a short time after a clear, so that the cache can fill again,
//   - if the slot has dropped tombstones of that cache early (cache.Watermark), or those of any cache
//     if over 64 caches have run out of room in the slot,
//   - if the slot's copy began empty, because all copies of the slot were lost (Origin).
//
// The last doubt belongs to the copy, and not to the node. It ends when the copy is merged with one
// that was not lost after all.

const (
	// MaxKeep is the longest WriteCall.Keep.
	MaxKeep = 10 * time.Minute
	// clearedFor is how long a cache that keeps deletions refuses plain writes after a clear, at most.
	clearedFor = 5 * time.Second
)

// Origin says when the history of a copy began. All copies that are made from it inherit that. The
// zero Origin is unknown: there was no copy, or its history goes back to protocol 5.0.
type Origin struct {
	Since uint64 // the version at which an owner began with an empty slot
	Lost  bool   // the slot had a history before that
}

// LostUntil returns the version up to which the copy lacks deletions, or 0.
func (o Origin) LostUntil() uint64 {
	if o.Lost {
		return o.Since
	}
	return 0
}

// originOf returns the origin of the copy that a take makes from these grants.
//
// The copy with the oldest history knows what a younger one has lost. But a member may remember a
// history that is older still, and have dropped its copy of it.
func (s *taker) originOf(granted []grant) Origin {
	var o Origin
	held := false
	for i := range granted {
		if g := &granted[i]; g.hasHistory() && !superseded(g, granted) {
			held = true
			if g.Origin.Since != 0 && (o.Since == 0 || g.Origin.Since < o.Since || g.Origin.Since == o.Since && g.Origin.Lost) {
				o = g.Origin
			}
		}
	}
	switch {
	case !held && s.history.known > 0: // all copies are lost
		return Origin{Since: max(s.shared.Clock.Present(), 1) + 1, Lost: true}
	case !held:
		return Origin{Since: max(s.shared.Clock.Present(), 1)}
	case o.Since == 0: // such a copy has its doubts in the watermarks
		return Origin{Since: 1}
	}
	for i := range granted {
		since := granted[i].Origin.Since
		o.Lost = o.Lost || since != 0 && since < o.Since
	}
	return o
}

// deleted reports whether a write comes too soon after a deletion, and whether that is certain.
func (s *history) deleted(c *WriteCall) (refused, certain bool) {
	sh := s.shared
	d := sh.Memory.Deletions(c.Ref, c.Tags, s.origin.LostUntil())
	if sh.Clock.Age(d.Known) < c.Keep {
		return true, true
	}
	cleared := sh.Generations.Of(c.Ref.Cache).Count
	return sh.Clock.Age(d.Possible) < c.Keep || cleared > 0 && sh.Clock.Age(cleared) < min(c.Keep, clearedFor), false
}

// overrulesKeep reports whether a write stores a value even if the key was deleted within Keep.
func (c *WriteCall) overrulesKeep() bool {
	return c.Keep > 0 && c.Op != OpDelete && (c.If.Kind != Always || c.Op == OpTouch)
}

// afterDelete reports whether a key may have been deleted within that time. Its next value is marked
// then, so that late writes are still refused when the tombstone is gone.
func (s *history) afterDelete(ref cache.Ref, within time.Duration) bool {
	d := s.shared.Memory.Deletions(ref, nil, s.origin.LostUntil())
	return s.shared.Clock.Age(max(d.Known, d.Possible)) < within
}
