package cache

import "fmt"

const (
	// MaxReserves is how many caches of a store can have a reserve.
	MaxReserves = 16
	// MaxReserved is the part of the budget that all reserves have together, at most. The rest has
	// room for the largest entry.
	MaxReserved = 0.75
)

// reserve is a cache's part of a shard. Its index in the shard's list names its parked queue.
type reserve struct {
	cache uint32
	part  float64 // that was asked for
	limit int64   // bytes that eviction leaves the cache
	used  int64   // by its owned entries, without their decoded forms
}

// Reserve keeps a part of the budget for the owned entries of a cache. While they take less than that,
// none of them is evicted. Other caches may use what they leave free. Each shard keeps its own share
// of the reserve. If all parts add up to more than MaxReserved, they shrink in proportion.
//
// The part is above 0, and at most 1. A later call replaces it. Only MaxReserves caches can have one.
func (s *Store) Reserve(cacheNumber uint32, part float64) error {
	if !(part > 0 && part <= 1) {
		return fmt.Errorf("cache: a reserve of %v: it must be above 0 and at most 1", part)
	}
	s.reserving.Lock()
	defer s.reserving.Unlock()
	for i := range s.shards {
		sh := s.lock(uint64(i))
		ok := sh.setReserve(cacheNumber, part)
		sh.mu.Unlock()
		if !ok { // all shards have the same list, so this is the first
			return fmt.Errorf("cache: %d caches have a reserve, which is the limit", MaxReserves)
		}
	}
	return nil
}

// setReserve reports whether the shard had room for the reserve in its list.
func (s *shard) setReserve(cacheNumber uint32, part float64) bool {
	i := s.reserveOf(cacheNumber)
	if i < 0 {
		if i = len(s.reserves); i == MaxReserves {
			return false
		}
		s.reserves = append(s.reserves, reserve{cache: cacheNumber})
		s.kinds[Owned].each(func(r *record) {
			if r.cache == cacheNumber {
				s.reserves[i].used += r.entryCost()
			}
		})
	}
	s.reserves[i].part = part
	sum := 0.0
	for _, r := range s.reserves {
		sum += r.part
	}
	for i := range s.reserves {
		s.reserves[i].limit = int64(float64(s.share) * s.reserves[i].part * min(1, MaxReserved/sum))
	}
	return true
}

// reserveOf returns the index of a cache's reserve, or -1.
func (s *shard) reserveOf(cacheNumber uint32) int {
	for i := range s.reserves {
		if s.reserves[i].cache == cacheNumber {
			return i
		}
	}
	return -1
}

// nextOwned is order.next for owned records, but it passes over those that a reserve protects. They
// wait in their cache's parked queue, so that the next eviction does not meet them again. They are
// the first to go when their cache has outgrown its reserve.
func (s *shard) nextOwned(keep *record) *record {
	k := &s.kinds[Owned]
	for i := range s.reserves {
		if res := &s.reserves[i]; res.used > res.limit {
			if r := k.firstExcept(keep, parked(i)); r != nil {
				return r
			}
		}
	}
	for {
		r := k.next(keep)
		if r == nil {
			return nil
		}
		i := s.reserveOf(r.cache)
		if i < 0 || s.reserves[i].used > s.reserves[i].limit || s.ended(r) != live {
			return r
		}
		k.move(parked(i), r)
	}
}

// anyParked returns a record that a reserve protects, or nil. Only tombstones can make a shard so
// full that it must evict one.
func (s *shard) anyParked(keep *record) *record {
	for i := range s.reserves {
		if r := s.kinds[Owned].firstExcept(keep, parked(i)); r != nil {
			return r
		}
	}
	return nil
}
