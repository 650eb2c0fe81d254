package cache

import "math/bits"

// A filter is a Bloom filter over caches and tags, with one bit for each. Each slot keeps one for its entries, so that a
// clear or an invalidation makes the store read only the slots that may have an affected entry.
type filter uint64

// cacheFilterBits is how many bits of a filter represent caches. The remaining bits represent tags, so an invalidated
// tag never matches an untagged entry.
const cacheFilterBits = 16

func cacheFilter(cacheNumber uint32) filter {
	if cacheNumber == AnyCache {
		return 1<<cacheFilterBits - 1
	}
	return 1 << (cacheNumber % cacheFilterBits)
}

func tagFilter(tag uint64) filter { return 1 << (cacheFilterBits + tag%(64-cacheFilterBits)) }

// filterOf returns the filter of a record's cache and tags.
func filterOf(r *record) filter {
	f := cacheFilter(r.cache())
	for _, tag := range r.tags() {
		f |= tagFilter(tag)
	}
	return f
}

// bits yields the positions of the bits that are set.
func (f filter) bits(yield func(int) bool) {
	for f != 0 && yield(bits.TrailingZeros64(uint64(f))) {
		f &= f - 1
	}
}

// isClearedSince reports whether a clear or an invalidation has matched f since Store.clears had the given value.
func (s *Store) isClearedSince(f filter, clears uint64) bool {
	for bit := range f.bits {
		if s.lastClear[bit].Load() > clears {
			return true
		}
	}
	return false
}
