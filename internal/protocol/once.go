package protocol

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// A caller that got no answer to a Set does not know whether it was executed. Its value may have been
// read and overwritten since, so a plain second Set could bring it back. With a Stamp the Set may be
// sent any number of times, and takes effect once at most:
//
//   - Each attempt gets a version above the stamp, and so does every later write of the key.
//   - An attempt is refused unless the owner can rule out such a version. It cannot after a clear, a newer
//     eviction, or a recent loss of the slot.
//
// A wrong clock only makes the stamp too low or too high, and then the Set is refused.

// Stamp identifies the attempts of one Set. The zero Stamp is none.
type Stamp struct {
	Version uint64 // from the caller's clock, before the first attempt
	Count   uint64 // the cache's generation at the caller at that time
	// Within is not 0 if an earlier attempt may have been executed. It is the time of the whole call.
	Within time.Duration
	// Elsewhere says that all earlier attempts have gone to another owner, and that no later one will follow. So this
	// owner's own writes cannot include one of them.
	Elsewhere bool
}

// travelsFor is how long a write and its copy are on their way at most, if nothing hangs.
const travelsFor = 100 * time.Millisecond

// noteStamp is called when a write with a stamp arrives. The first attempt may arrive after a repeated one.
func (s *writer) noteStamp(t Stamp) {
	s.shared.Clock.Observe(t.Version)
	if t.Within > 0 {
		s.repeatedUpTo = max(s.repeatedUpTo, t.Version)
	}
}

// distrustStamps is called when this node begins to serve. Any earlier Set may have been sent to another owner too.
func (s *writer) distrustStamps() {
	s.repeatedUpTo = s.shared.Clock.Now()
	s.servesSince = s.shared.Clock.Now()
}

// hasMade reports whether this node has made a version since it began to serve.
func (s *writer) hasMade(version uint64) bool {
	return version > s.servesSince && version <= s.shared.Clock.Now()
}

// noteReplaced is called when a write takes the place of an entry with that version.
func (s *writer) noteReplaced(version uint64) {
	if !s.hasMade(version) {
		s.replaced = max(s.replaced, version)
	}
}

// mayRepeat reports whether another attempt of a write with a stamp may have been executed. e is
// the key's entry. A first attempt usually overwrites whatever is there, as any Set does.
func (s *writer) mayRepeat(c *WriteCall, e *cache.Entry) bool {
	sh, t := s.shared, c.Stamp
	switch {
	case sh.Clock.Now() < t.Version: // it is too far ahead to follow
		return true
	case sh.Generations.Of(c.Ref.Cache).Count != t.Count:
		return true
	case t.Version > s.repeatedUpTo:
		return false
	case t.Within == 0 && (c.If.Kind == IfPresent || c.If.Kind == IfAbsent): // a later attempt may have been refused, which leaves no trace
		return true
	}
	if t.Elsewhere && s.hasMade(e.Version) {
		e = &cache.Entry{Version: s.replaced}
	}
	return s.history.newest(e) > t.Version || s.history.unseenUpTo >= t.Version || sh.Clock.Age(s.history.origin.LostUntil()) < MaxKeep ||
		sh.Memory.InvalidatedIn(c.Ref.Cache, c.Tags, t.Version)
}

// isOnlyAttempt reports whether mayRepeat is false for a write with a stamp, whatever the key's entry is.
func (s *writer) isOnlyAttempt(c *WriteCall) bool {
	return c.Stamp.Version > s.repeatedUpTo && !s.mayRepeat(c, &cache.Entry{})
}

// stored returns the version of the key's entry if a repeated Set would only store the same again, or 0.
// That does not prove who has created the key, because two callers may store the same value.
func (s *writer) stored(c *WriteCall, now time.Duration) uint64 {
	if c.Stamp.Within == 0 || c.If.Kind == IfAbsent || c.Op == OpEdit {
		return 0
	}
	e, ok := s.shared.Memory.Peek(c.Ref, cache.Owned)
	shorter := c.TTL - left(e.Expires, now)
	if c.Bounded { // each attempt has the time that is left, so they differ only by their travel
		shorter += travelsFor
	}
	if !ok || e.Tombstone || e.Version <= c.Stamp.Version || !bytes.Equal(e.Value, c.Value) || !hasTags(&e, c.Tags) ||
		(e.Expires == 0) != (c.TTL == 0) || shorter < 0 || shorter > c.Stamp.Within {
		return 0
	}
	return e.Version
}

// A repeated Set needs to know which writes the copy of a take may lack. The owner of a term has seen all its
// writes. A backup may have missed one, if the owner dropped it and then crashed. Its copy is even equal to the others
// once that entry has expired. So without the owner, the doubts of all backups count.

// unseenIn returns the version up to which the copy that a take makes may lack writes. count are those of the granted
// copies that count. Fetched deals with an entry that is lost between the grant and the fetch.
func (s *taker) unseenIn(count, granted []grant) uint64 {
	keepsOwn := len(count) > 0 && !slices.ContainsFunc(count, func(g grant) bool { return g.Term != s.history.term })
	if !keepsOwn && len(count) != 1 {
		return s.shared.Clock.Now()
	}
	term := count[0].Term
	owner := slices.IndexFunc(granted, func(g grant) bool { return g.Term == term && g.from == term.Raiser })
	switch {
	case keepsOwn && owner >= 0:
		return 0
	case keepsOwn:
		return s.unseenByOthers(term, granted)
	case owner >= 0 && granted[owner].Unseen != 0 && granted[owner].Have == count[0].Have:
		return granted[owner].Unseen
	}
	return cmp.Or(s.unseenByOthers(term, granted), s.shared.Clock.Now())
}

// unseenByOthers returns the highest Unseen of the other holders of a term.
func (s *taker) unseenByOthers(term Term, granted []grant) (unseen uint64) {
	for i := range granted {
		if g := &granted[i]; g.Term == term && g.from != s.shared.Self {
			unseen = max(unseen, g.Unseen)
		}
	}
	return unseen
}
