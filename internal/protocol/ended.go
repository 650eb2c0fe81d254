package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// Ending a user's sessions deletes those that the present members have. A missing member may have more. Its copies come
// back only through a take, whether it was cut off, paused or late with its file. So each take deletes the ended sessions.

// Ends knows which sessions were ended while a member was missing. The node brings that to a member before each Grant and Sync.
type Ends interface {
	// Empty reports whether no end is known.
	Empty() bool
	// MayLack reports whether members may end sessions without this node, because they are silent or missing.
	MayLack() bool
	// EndedAt returns the version up to which the values of a key have ended if they have these tags, or 0.
	EndedAt(ref cache.Ref, tags []uint64) uint64
	// Forgotten returns the version up to which ends were forgotten for lack of room, and the version of that moment.
	Forgotten() (upTo, at uint64)
}

func (s *taker) knowsEnds() bool { return s.shared.Ends != nil && !s.shared.Ends.Empty() }

// deleteEnded deletes the ended sessions in the copy that a take has collected. Each gets the tombstone that a Delete
// would have left at its end, so a slow request cannot store it again.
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
	if s.take.origin.Since <= at { // the copy may come from a member that had not forgotten them yet
		s.history.ForgetEnds(upTo)
	}
}

// escapedEnd reports whether a session has ended although its tags and its version do not say so. That is possible only
// if a side lacks it. A session without a tag may be anybody's. And a session that one side has deleted is no later
// login, even if another side has saved it since.
func (s *taker) escapedEnd(ref cache.Ref, tags []uint64, version, end uint64) bool {
	if end == 0 || !s.take.oneSideLacks(ref.Hash) {
		return false
	}
	if len(tags) == 0 {
		return version <= end
	}
	return s.shared.Memory.Deletions(ref, nil, 0).Known != 0
}

// mayHaveEnded reports whether a fetched value must stay out of this node's copy because of escapedEnd. After an
// interrupted merge, it would seem that both sides have had it.
func (s *taker) mayHaveEnded(it *Item) bool {
	return s.knowsEnds() && s.escapedEnd(it.Ref, it.Tags, it.Version, s.shared.Ends.EndedAt(it.Ref, it.Tags))
}

// oneSideLacks reports whether all copies of some term lack the newest entry of a key.
func (t *take) oneSideLacks(hash uint64) bool {
	x, merges := t.newestEntries[hash]
	return merges && slices.ContainsFunc(t.grants, func(g grant) bool {
		return !slices.ContainsFunc(t.grants, func(h grant) bool { return h.Term == g.Term && x.copies&h.bit != 0 })
	})
}

// ForgetEnds says that the node forgets ends up to a version. As for a forgotten tombstone, the floor then keeps out
// the older entries that this copy lacks.
func (s *history) ForgetEnds(upTo uint64) {
	if s.term.held() || s.taker.take != nil {
		s.raiseFloor(cache.AnyCache, upTo)
	}
}
