package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
)

// With KeepDeleted, a cache refuses unconditional writes of a key for WriteCall.Keep after the key was deleted. The
// deletion is certain if the owner has the tombstone, or remembers the invalidated tag. The owner also refuses a write
// if it cannot rule out a deletion, which is so
//
//   - for a short time after a clear, so that the cache can fill again,
//   - if the slot has dropped tombstones of that cache early (cache.Watermark), or those of any cache
//     if over 64 caches have run out of room in the slot,
//   - if the slot's copy began empty, because all copies of the slot were lost (Origin).
//
// The last case applies to the copy, and not to the node. It ends when the copy is merged with one
// that was not lost after all.

const (
	// MaxKeep is the longest time for which a deletion can block later writes of its key (WriteCall.Keep).
	MaxKeep = 10 * time.Minute
	// clearedFor is the longest time for which a cache with KeepDeleted refuses unconditional writes after a clear.
	clearedFor = 5 * time.Second
)

// Origin says when a slot's copy began empty, and whether earlier entries were lost then. All copies that are made from the
// copy inherit it. The zero Origin means unknown: there was no copy, or it goes back to protocol 5.0.
type Origin struct {
	Since uint64 // the version at which an owner began with an empty slot
	Lost  bool   // the slot had copies before Since, and their entries and tombstones are missing
}

// LostUntil returns the version up to which the copy may lack deletions because earlier copies were lost, or 0.
func (o Origin) LostUntil() uint64 {
	if o.Lost {
		return o.Since
	}
	return 0
}

// originOf returns the Origin of the copy that a handoff makes from these responses.
//
// The oldest Origin wins, because that copy has what a younger one has lost. But the result counts as Lost if a member
// remembers a still older Origin, and has dropped that copy.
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
	case o.Since == 0: // copies without an Origin record their lost deletions in their watermarks
		return Origin{Since: 1}
	}
	for i := range granted {
		since := granted[i].Origin.Since
		o.Lost = o.Lost || since != 0 && since < o.Since
	}
	return o
}

// deleted reports whether a write must be refused because its key may have been deleted within c.Keep. certain says
// that the deletion is known, and not merely possible.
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

// afterDelete reports whether a key may have been deleted within that time. The key's next value then gets the flag
// AfterDelete, so that late writes are still refused when the tombstone is gone.
func (s *history) afterDelete(ref cache.Ref, within time.Duration) bool {
	d := s.shared.Memory.Deletions(ref, nil, s.origin.LostUntil())
	return s.shared.Clock.Age(max(d.Known, d.Possible)) < within
}
