package cache

import "fmt"

// kindsToEvict is the order in which kinds are evicted.
var kindsToEvict = [kindCount]Kind{Near, Staged, Owned}

// maxSecondChances bounds how many records one eviction looks at.
const maxSecondChances = 16

// makeRoom frees memory, but never the record to keep, until there is room for more bytes. That
// record has no decoded form. The caller has checked that there can be enough room.
func (s *shard) makeRoom(bytes int64, forKind Kind, keep *record) {
	if s.bytes()+bytes <= s.share {
		return
	}
	if last := s.forms.last; last != nil { // the newest may be as large as roomForForm allows
		s.dropForms(bytes, max(s.share/decodedShare, min(last.bytes, s.share/2)))
	}
	s.evictFor(bytes, forKind, keep)
	s.dropForms(bytes, 0)
	for forKind == Owned && s.bytes()+bytes > s.share {
		r := s.anyParked(keep)
		if r == nil {
			return
		}
		s.evict(r)
	}
}

// evictFor evicts records, but never the one to keep or one that a reserve protects, until there is
// room for more bytes. Only an owned entry evicts owned ones.
func (s *shard) evictFor(bytes int64, forKind Kind, keep *record) {
	for _, kind := range kindsToEvict {
		if kind == Owned && forKind != Owned {
			return
		}
		for s.bytes()+bytes > s.share {
			r := s.victim(kind, keep)
			if r == nil {
				break
			}
			s.evict(r)
		}
	}
}

// fits returns ErrFull if eviction cannot free that many bytes. Near and staged entries cannot
// evict owned ones, their share of decoded forms, tombstones, and what a reserve protects.
func (s *shard) fits(kind Kind, bytes int64) error {
	spare := max(0, s.forms.bytes[Owned]-s.share/decodedShare)
	taken := s.kinds[Owned].Bytes - spare + int64(s.kinds[Staged].tombstones)*tombstoneBytes + max(s.stagedInReserves(), s.pins.staged)
	if kind == Owned || taken+bytes <= s.share {
		return nil
	}
	return fmt.Errorf("%w: a %s entry needs %d bytes, and owned entries and tombstones have %d of %d", ErrFull, kind, bytes, taken, s.share)
}

// victim returns the record to evict next, or nil if there is only the one to keep. A live
// record that Get has found since it last moved gets a second chance and moves to the end.
func (s *shard) victim(kind Kind, keep *record) *record {
	k := &s.kinds[kind]
	for chances := maxSecondChances; ; chances-- {
		r := s.nextUnprotected(kind, keep)
		if r == nil || chances == 0 || !r.touched() || s.ended(r) != live {
			return r
		}
		k.promote(r)
	}
}

// evict removes a record to make room. If it was owned, the slot's floor rises, unless the
// record has ended and no member can have an older version.
func (s *shard) evict(r *record) {
	end := s.ended(r)
	if end != live && (end != cleared || !s.olderElsewhere(r)) {
		s.removeEnded(r, end)
		return
	}
	if r.kind() == Owned {
		s.store.caches.of(r.cache()).evictions.Add(1)
	}
	s.slot(r.hash).forget(r.kind(), r.version, true)
	if !r.negative() {
		s.kinds[r.kind()].evicted(r)
	}
	s.kinds[r.kind()].Evictions++
	s.remove(r)
}
