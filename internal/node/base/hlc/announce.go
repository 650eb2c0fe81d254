package hlc

import (
	"sync/atomic"
	"time"
)

// With Config.Fence, the members that drop a silent node take over its slots.
// The new owner may have none of its copies, and its clock may be behind. Then the new
// owner would acknowledge writes with lower versions than the dropped node did, and
// the older values would win when that node comes back.
//
// So a node first announces how far it may count, and makes no version above what a
// quorum has confirmed. Its pings carry the announcement, and their answers the
// confirmation. A member that drops a node first moves its own clock to what it has
// confirmed to that node. Only then does it grant or take a slot under the new table.
// A leaving node does the same for all members, so that its last grants carry it.
// Any two quorums share a member. That member has confirmed the dropped node's
// versions, and takes part in every take, so the new owner counts on from there.
//
// A confirmation counts for as long as the member is in the table. None of this
// depends on what clocks show, so each clock is followed, however far ahead it is.
//
// Any announcement is safe, but a departure makes it the cluster's clock, and ages are
// taken from versions. So the headroom counts from the time of day, and not from a clock
// that a departure has raised: otherwise departures would add up. A node whose versions
// follow a faster clock repeats the announcement of that clock's node, and adds nothing.

// countingRoom is how many versions a node announces beyond its newest one, at least.
const countingRoom = 2 << counterBits

// announcing is what a clock needs to announce its versions.
type announcing struct {
	required  bool
	headroom  uint64
	wanted    func()
	announced atomic.Uint64 // the highest version announced
	horizon   atomic.Uint64 // see Expect
	confirmed atomic.Uint64 // no version is made above this
	made      atomic.Uint64 // the newest version made
}

// RequireAnnouncements lets Next make only versions that were announced and
// confirmed. Each announcement is headroom ahead of the time of day. The clock calls
// wanted when a write needs a higher version; wanted must not block. Call this
// before the clock is used.
func (c *Clock) RequireAnnouncements(headroom time.Duration, wanted func()) {
	c.required, c.headroom, c.wanted = true, uint64(headroom.Milliseconds())<<counterBits, wanted
}

// Announce returns the version up to which this node wants to count. It is 0 if no
// announcements are required.
func (c *Clock) Announce() uint64 {
	if !c.required {
		return 0
	}
	upTo := min(max(c.paced(), c.last.Load()+countingRoom), maxVersion-1)
	raise(&c.announced, upTo)
	return upTo
}

// paced returns the announcement that keeps up with the fastest clock whose versions reach this node.
func (c *Clock) paced() uint64 {
	return max(c.physical()+c.headroom, min(c.horizon.Load(), c.last.Load()+c.headroom))
}

// Expect notes what another member has announced. Its versions may move this clock that far.
func (c *Clock) Expect(upTo uint64) { raise(&c.horizon, upTo) }

// ExpectFrom is Expect for a client, which announces nothing. now is a version of its time of day.
func (c *Clock) ExpectFrom(now uint64) { c.Expect(min(now, maxVersion) + c.headroom) }

// Announced returns the highest version announced.
func (c *Clock) Announced() uint64 { return c.announced.Load() }

// Confirm sets the version up to which a quorum lets this node count. It may be
// lower than before.
func (c *Clock) Confirm(upTo uint64) { c.confirmed.Store(upTo) }

// Made returns the newest version made under an announcement.
func (c *Clock) Made() uint64 { return c.made.Load() }

// RunsShort reports whether a write may soon need a version above what was confirmed.
func (c *Clock) RunsShort() bool {
	return c.required && max(c.paced()-c.headroom/2, c.last.Load()+countingRoom/2) > c.confirmed.Load()
}

// nextAnnounced is Next with announcements. If the time of day has jumped ahead of
// what was confirmed, the clock counts on slowly until more is confirmed.
func (c *Clock) nextAnnounced(floor uint64) (uint64, bool) {
	for {
		last, limit := c.last.Load(), c.confirmed.Load()
		v := after(max(last, floor))
		if v > limit {
			c.Raise(min(floor, maxVersion-1)) // the next announcement covers it
			c.wanted()
			return 0, false
		}
		if p := c.physical() + c.offset; p <= limit {
			v = max(v, p)
		}
		if !c.last.CompareAndSwap(last, v) {
			continue
		}
		// The limit may fall meanwhile. The node reads made after it has lowered the limit.
		raise(&c.made, v)
		return v, v <= c.confirmed.Load()
	}
}
