package cache

import (
	"testing"
)

// fill stores count owned entries of 1,000 bytes in a cache.
func fill(t *testing.T, s *Store, cacheNumber uint32, from, count int) {
	t.Helper()
	for i := from; i < from+count; i++ {
		ref := sizedRef(i)
		ref.Cache = cacheNumber
		put(t, s, ref, sized(Owned, 1, 1000))
	}
}
