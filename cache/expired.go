package cache

import "time"

// A full pass of the sweeper takes much longer than some entries live, so expired entries could fill the store and get
// live ones evicted. Therefore a Put that finds little room first frees the owned entries that have expired.
//
// Reading a record is expensive, so the search reads only the elements of the eviction queues, which hold a copy of each
// record's expiry. It skips each shard and each chunk of elements whose earliest expiry is still in the future.

const (
	// headroomShare: a Put frees expired entries until 1/headroomShare of the budget is free for concurrent Puts.
	headroomShare = 64
	// headroomStep limits how many bytes one Put frees beyond its own need, so that its latency does not grow with the budget.
	headroomStep = 256 << 10
	// searchPause is how long Puts skip the search for expired entries after a search has freed all of them.
	searchPause = 50 * time.Millisecond
)

// lockForPut locks and returns the shard of a hash. If the budget is nearly used up, it first frees expired entries to
// make room for the given bytes.
func (s *Store) lockForPut(hash uint64, bytes int64) *shard {
	sh := s.lock(hash) // lock first: the shard caches the time, so the Put reads the clock only once
	free, wanted := s.free.Load(), bytes+s.budget/headroomShare
	if free >= wanted || int64(sh.now()) < s.nextSearch.Load() {
		return sh
	}
	now := sh.now()
	sh.unlock()
	wanted = min(wanted, max(free, 0)+bytes+headroomStep)
	if !s.freeExpired(hash, func() bool { return s.free.Load() >= wanted }) {
		s.nextSearch.Store(int64(now + searchPause))
	}
	return s.lock(hash)
}

// freeExpired frees expired owned entries until isEnough returns true, and reports whether it did. It begins in the shard
// of hash. The caller must hold no shard's lock.
func (s *Store) freeExpired(hash uint64, isEnough func() bool) bool {
	now := s.clock()
	for done := 0; done < len(s.shards); {
		sh := s.lock(hash + uint64(done))
		hasMore := sh.kinds[Owned].someExpired(now, func(r *record) { sh.removeEnded(r, sh.ended(r)) })
		sh.unlock()
		if isEnough() {
			return true
		}
		if !hasMore {
			done++
		}
	}
	return false
}

// noteEnd copies a record's expiry into queue element n, and updates the earliest expiry of its chunk and of all queues.
func (s *queues) noteEnd(n uint32, r *record) {
	s.at(n).expires = r.expires
	if r.expires != 0 {
		s.dues[n/chunkLen] = min(s.dues[n/chunkLen], r.expires)
		s.due = min(s.due, r.expires)
	}
}

// someExpired calls remove with about chunkLen records that have expired, and reports whether there may be more.
func (s *queues) someExpired(now time.Duration, remove func(*record)) (hasMore bool) {
	if now < s.due {
		return false
	}
	due, removed := never, 0
	for c := range s.dues {
		if s.dues[c] <= now {
			removed += s.expireChunk(c, now, remove)
		}
		if removed >= chunkLen {
			return true
		}
		due = min(due, s.dues[c])
	}
	s.due = due
	return false
}

func (s *queues) expireChunk(c int, now time.Duration, remove func(*record)) (removed int) {
	due := never
	for i, x := range s.chunks[c] {
		if x.expires > now {
			due = min(due, x.expires)
		} else if x.expires != 0 {
			remove(s.record(uint32(c*chunkLen + i)))
			removed++
		}
	}
	s.dues[c] = due
	return removed
}
