package cache

import "fmt"

const (
	// MaxReserves is how many caches of an application can have a reserve.
	MaxReserves = 16
	// allReserves has one more, which package cluster keeps for its Redis listeners.
	allReserves = MaxReserves + 1
	// MaxReserved is the part of the budget that all reserves have together, at most. The rest has
	// room for the largest entry.
	MaxReserved = 0.75
)

// reserve is a cache's part of a shard. Its index in the shard's list names its parked queue.
type reserve struct {
	cache uint32
	part  float64          // that was asked for
	limit int64            // bytes that eviction leaves the cache
	used  [kindCount]int64 // by its entries, without their decoded forms
}

// left returns how many more bytes of a kind the reserve protects. It is negative if it protects no
// record of that kind. Staged copies get what owned entries leave.
func (res *reserve) left(kind Kind) int64 {
	switch kind {
	case Owned:
		return res.limit - res.used[Owned]
	case Staged:
		return res.limit - res.used[Owned] - res.used[Staged]
	}
	return -1
}

// Reserve keeps a part of the budget for the owned entries of a cache. While they take less than that,
// none of them is evicted. Other caches may use what they leave free. Each shard keeps its own share
// of the reserve. If all parts add up to more than MaxReserved, they shrink in proportion.
//
// Staged copies that fit into the rest of the reserve count as owned: they evict the entries of other
// caches, and are not evicted. So a full node still takes the cache's entries when members change.
//
// The part is above 0, and at most 1. A later call replaces it. Only MaxReserves+1 caches can have one.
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
			return fmt.Errorf("cache: %d caches have a reserve, which is the limit", allReserves)
		}
	}
	return nil
}

// setReserve reports whether the shard had room for the reserve in its list.
func (s *shard) setReserve(cacheNumber uint32, part float64) bool {
	i := s.reserveOf(cacheNumber)
	if i < 0 {
		if i = len(s.reserves); i == allReserves {
			return false
		}
		s.reserves = append(s.reserves, reserve{cache: cacheNumber})
		for kind := range s.kinds {
			s.kinds[kind].each(func(r *record) {
				if r.cache() == cacheNumber {
					s.reserves[i].used[kind] += r.cost()
				}
			})
		}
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

// rank returns the kind for which a new record makes room. That is Owned for a staged copy that is
// pinned, or fits into its cache's reserve.
func (s *shard) rank(r *record) Kind {
	if i := s.reserveOf(r.cache()); r.pinned() || i >= 0 && s.reserves[i].left(r.kind()) >= r.cost() {
		return Owned
	}
	return r.kind()
}

// stagedInReserves returns how many bytes of staged copies the reserves protect, at most.
func (s *shard) stagedInReserves() (bytes int64) {
	for i := range s.reserves {
		res := &s.reserves[i]
		bytes += min(res.used[Staged], max(res.left(Owned), 0))
	}
	return bytes
}

// nextUnprotected is order.next, but it passes over the records that a reserve protects. They
// wait in their cache's parked queue, so that the next eviction does not meet them again. They are
// the first to go when their cache has outgrown its reserve.
func (s *shard) nextUnprotected(kind Kind, keep *record) *record {
	k := &s.kinds[kind]
	for i := range s.reserves {
		if s.reserves[i].left(kind) < 0 {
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
		i := s.reserveOf(r.cache())
		if i < 0 || s.reserves[i].left(kind) < 0 || s.ended(r) != live {
			return r
		}
		k.move(parked(i), r)
	}
}

// anyParked returns a record that a reserve protects, or nil. Only tombstones can make a shard so
// full that it must evict one.
func (s *shard) anyParked(keep *record) *record {
	for _, kind := range kindsToEvict {
		for i := range s.reserves {
			if r := s.kinds[kind].firstExcept(keep, parked(i)); r != nil {
				return r
			}
		}
	}
	return nil
}
