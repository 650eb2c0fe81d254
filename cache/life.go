package cache

import "time"

// end says that an entry is live, or why it has ended.
type end uint8

const (
	live end = iota
	expired
	cleared
)

// never is later than every time.
const never = time.Duration(1<<63 - 1)

// clearedFor is how long the tombstone of a cleared entry lasts, while other members may
// have missed the clear.
const clearedFor = 10 * time.Minute

func (s *shard) ended(r *record) end {
	switch until := r.until(); {
	case r.generation < s.store.caches.of(r.cache()).generation.Load(), s.store.InvalidatedIn(r.cache(), r.tags(), r.version):
		return cleared
	case until != never && s.now() >= until && !s.store.extends(r, s.now()):
		return expired
	}
	return live
}

// removeEnded removes a record that has ended. If another member may still have an older
// entry, it leaves its version behind: in a tombstone if it was cleared, or in the slot's
// floor if it expired and RaisesFloor. With KeepExpired, each expiry leaves a tombstone instead.
func (s *shard) removeEnded(r *record, why end) {
	k, sl := &s.kinds[r.kind()], s.slot(r.hash)
	s.remove(r)
	if why == expired {
		k.Expirations++
		c := s.store.caches.of(r.cache())
		if c.expirations.Add(1); r.kind() == Owned && !r.negative() {
			c.expired.Add(1)
			sl.expired = max(sl.expired, r.expires)
		}
		if r.kind() == Owned && s.store.keepExpired.Load() {
			s.leaveTombstone(sl, r)
		} else {
			s.forget(sl, r.kind(), r.mark(), r.raisesFloor())
		}
		return
	}
	k.Cleared++
	if s.olderElsewhere(r) {
		s.leaveTombstone(sl, r)
	}
}

// leaveTombstone keeps out the older entries of a record that has ended.
func (s *shard) leaveTombstone(sl *slot, r *record) {
	if !s.deleted(Owned, r.hash, r.version) {
		e := Entry{Version: r.version, Expires: s.now() + clearedFor}
		s.addTombstone(sl, Owned, newTombstone(r.hash, r.cache(), &e, s.now()))
	}
}

// olderElsewhere reports whether another member may have an older version of a cleared
// record, because it missed the clear. That member may be away (KeepDeletions), or just late
// (ClearedEverywhere). Nobody says when all members know of an invalidated tag. Only owned
// records matter.
func (s *shard) olderElsewhere(r *record) bool {
	return r.kind() == Owned && (len(r.tags()) > 0 || s.store.keepDeletions.Load() || r.generation >= s.store.caches.of(r.cache()).everywhere.Load())
}
