package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// Ending a user's sessions deletes those that the present members have. A missing member may have more. Whether it was
// partitioned, paused or late with its snapshot, its copies come back only through a handoff. So each handoff deletes the
// ended sessions.

// Ends knows which sessions were ended (logged out) while a member was missing. The node sends these records to a member
// before each Grant and Sync.
type Ends interface {
	// Empty reports whether there is no record of ended sessions.
	Empty() bool
	// MayLack reports whether other members may be ending sessions unknown to this node, because they are silent or missing.
	MayLack() bool
	// EndedAt returns the version up to which a key's values with these tags count as ended sessions, or 0.
	EndedAt(ref cache.Ref, tags []uint64) uint64
	// Forgotten returns the version up to which records were dropped for lack of room, and the clock's version at that moment.
	Forgotten() (upTo, at uint64)
}

func (s *taker) knowsEnds() bool { return s.shared.Ends != nil && !s.shared.Ends.Empty() }

// deleteEnded deletes the ended sessions from the entries that a handoff has collected. Each gets the tombstone that a
// Delete would have left when the session was ended, so a slow request cannot store it again.
func (s *taker) deleteEnded(now time.Duration) {
	if !s.knowsEnds() {
		return
	}
	for _, it := range s.shared.Memory.AppendWithoutValues(nil, s.num, cache.OwnedOnly) {
		e := &it.Entry
		if e.Tombstone {
			continue
		}
		end := s.shared.Ends.EndedAt(it.Ref, e.Tags)
		covered := len(e.Tags) > 0 && loggedInBy(e) <= end
		if covered || s.escapedEnd(it.Ref, e.Tags, e.Version, end) {
			s.shared.Memory.Drop(it.Ref, cache.OwnedOnly)
			s.history.put(it.Ref, s.history.entryOf(&WriteCall{Op: OpDelete}, e, max(end, e.Version), e.Generation, now))
		}
	}
	upTo, at := s.shared.Ends.Forgotten()
	// This node has dropped its oldest records of ended sessions. A copy that began before that may still have such
	// sessions on a missing member. Raise this slot's watermark too, so that a later merge rejects them.
	if s.take.origin.Since <= at {
		s.history.ForgetEnds(upTo)
	}
}

// escapedEnd reports whether a session counts as ended although its tags and its version do not show that. This is
// possible only if one side of a partition lacks the session. An untagged session may then be any user's. And a session
// that one side has deleted is not a later login, even if another side has saved it since.
func (s *taker) escapedEnd(ref cache.Ref, tags []uint64, version, end uint64) bool {
	if end == 0 || !s.take.oneSideLacks(ref.Hash) {
		return false
	}
	if len(tags) == 0 {
		return version <= end
	}
	return s.shared.Memory.Deletions(ref, nil, 0).Known != 0
}

// mayHaveEnded reports whether a fetched value counts as an ended session by escapedEnd, and so must not be stored at all.
// If it were stored and the merge were interrupted, it would seem that both sides of the partition had the session.
func (s *taker) mayHaveEnded(it *Item) bool {
	return s.knowsEnds() && s.escapedEnd(it.Ref, it.Tags, it.Version, s.shared.Ends.EndedAt(it.Ref, it.Tags))
}

// oneSideLacks reports whether all copies of some epoch (Term), such as those of one side of a partition, lack
// the newest entry of a key.
func (t *take) oneSideLacks(hash uint64) bool {
	x, merges := t.newestEntries[hash]
	return merges && slices.ContainsFunc(t.grants, func(g grant) bool {
		return !slices.ContainsFunc(t.grants, func(h grant) bool { return h.Term == g.Term && x.copies&h.bit != 0 })
	})
}

// ForgetEnds is called when the node drops its records of ended sessions up to a version. It raises the slot's
// watermark, as for a dropped tombstone, so that a merge rejects the older entries that this copy lacks.
func (s *history) ForgetEnds(upTo uint64) {
	if s.term.held() || s.taker.take != nil {
		s.raiseFloor(cache.AnyCache, upTo)
	}
}
