package registry

import "sync/atomic"

// Streaks counts, for recently updated keys, how many times in a row this node has written without asking the owner for a
// permit. A node that wins every race would otherwise never learn that other nodes compete for the key. The counts are only
// hints, because keys share buckets and the later key replaces the earlier.
type Streaks struct {
	// places are the buckets. Each has the upper bits of a key's hash, and its count in the lower bits. The first Update
	// allocates them, because there may be thousands of caches.
	places atomic.Pointer[[1024]atomic.Uint32]
}

const (
	// maxStreak is how many times in a row a node updates a key before it asks the owner for a permit, to let other nodes in.
	maxStreak = 8
	countMask = 1<<4 - 1
)

func (s *Streaks) place(hash uint64) (_ *atomic.Uint32, tag uint32) {
	places := s.places.Load()
	if places == nil {
		s.places.CompareAndSwap(nil, new([1024]atomic.Uint32))
		places = s.places.Load()
	}
	return &places[hash%uint64(len(places))], uint32(hash>>32) &^ countMask
}

// Due counts an update of a key, and reports whether it has to ask the key's owner for a permit. The count then starts over.
func (s *Streaks) Due(hash uint64) bool {
	place, tag := s.place(hash)
	count := place.Load() ^ tag
	if count > maxStreak { // the bucket holds another key's count
		count = 0
	}
	place.Store(tag | (count+1)%(maxStreak+1))
	return count == maxStreak
}

// Contended records that other nodes compete for a key, so that the next call of Due for it returns true.
func (s *Streaks) Contended(hash uint64) {
	place, tag := s.place(hash)
	place.Store(tag | maxStreak)
}
