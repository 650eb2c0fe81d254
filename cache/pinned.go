package cache

import "time"

// Pinned entries are in a queue that eviction never looks at. Put takes them even if the budget is used
// up: they come from a writer that has asked Admits, or from a member that must not lose them.

// pinnedScanPause is the least time between two searches of a shard for expired pinned entries.
const pinnedScanPause = 10 * time.Millisecond

// pins is what a shard knows about its pinned entries.
type pins struct {
	// None has ended before the time due, unless Store.clears differs from clears.
	due    time.Duration
	clears uint64
}

// countPinned is the part of count for a pinned record.
func (s *shard) countPinned(r *record, n int) {
	if bytes := int64(n) * r.cost(); r.kind() == Staged {
		s.store.pinnedStaged.Add(bytes)
	} else {
		s.store.caches.of(r.cache()).pinned.Add(bytes)
	}
	if n > 0 {
		s.pins.due = min(s.pins.due, r.until())
	}
}

// Admits reports whether a pinned entry with a value of that many bytes fits into its cache's reserve.
// A cache without a reserve has no room. Entries that have ended do not count.
//
// An entry that replaces a pinned one always fits if it is no larger. It may grow until the cache's
// pinned entries take twice the reserve, or the whole budget.
func (s *Store) Admits(ref Ref, valueBytes int) bool {
	if ref.Cache >= MaxCaches {
		return false
	}
	more, limit := s.pinnedNeeds(&ref, valueBytes)
	used := &s.caches.of(ref.Cache).pinned
	fits := func() bool { return more <= 0 || used.Load()+more <= limit }
	for i := 0; i < len(s.shards) && !fits(); i++ {
		sh := s.lock(ref.Hash + uint64(i))
		sh.expirePinned()
		sh.unlock()
	}
	return fits()
}

// pinnedNeeds returns how many bytes an entry adds to the pinned ones of its cache, and their limit.
func (s *Store) pinnedNeeds(ref *Ref, valueBytes int) (more, limit int64) {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	if i := sh.reserveOf(ref.Cache); i >= 0 {
		limit = sh.reserves[i].limit.Load()
	}
	if old := sh.live(Owned, ref); old != nil && old.pinned() {
		return int64(valueBytes - old.valueLen()), min(2*limit, s.budget)
	}
	if same, _ := sh.sameHash(Owned, ref.Hash); same >= maxSameHash {
		limit = 0
	}
	return costOf(len(ref.Key), valueBytes), limit
}

// expirePinned removes the owned pinned entries that have ended.
func (s *shard) expirePinned() {
	clears := s.store.clears.Load()
	if clears == s.pins.clears && s.now() < s.pins.due {
		return
	}
	due := never
	var ended []*record
	s.lookThrough(pinned, func(r *record) {
		if s.ended(r) == live {
			due = min(due, r.until())
		} else {
			ended = append(ended, s.kinds[Owned].record(r.elementNumber()))
		}
	})
	for _, r := range ended {
		s.removeEnded(r, s.ended(r))
	}
	s.pins.due, s.pins.clears = max(due, s.now()+pinnedScanPause), clears
}
