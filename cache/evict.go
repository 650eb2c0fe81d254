package cache

import "fmt"

// kindsToEvict is the order in which kinds are evicted.
var kindsToEvict = [kindCount]Kind{Near, Staged, Owned}

// maxSecondChances bounds how many records one eviction looks at.
const maxSecondChances = 16

// makeRoom frees memory, but never the record to keep, until there is room for more bytes. That
// record has no decoded form. It returns errBusy, or ErrFull if a near or staged copy finds no room. An
// owned entry may go beyond the budget if all other entries are pinned.
func (s *shard) makeRoom(bytes int64, forKind Kind, keep *record) error {
	if s.takeRoom(bytes) {
		return nil
	}
	if err := s.freeUnprotected(bytes, forKind, keep); err != nil || s.takeRoom(bytes) {
		return err
	}
	// Other calls may have added entries to shards that this one had passed. So look again while none can.
	if !s.lockOthers() {
		return errBusy
	}
	if err := s.freeUnprotected(bytes, forKind, keep); err != nil || s.takeRoom(bytes) {
		return err
	}
	if forKind != Owned {
		return fmt.Errorf("%w: a %s entry needs %d more bytes, and no other can be evicted for it", ErrFull, forKind, bytes)
	}
	s.evictParked(bytes, keep)
	return nil
}

// freeUnprotected drops decoded forms and evicts records until there is room for more bytes, or nothing
// is left that may go.
func (s *shard) freeUnprotected(bytes int64, forKind Kind, keep *record) error {
	for _, kind := range kindsToEvict {
		if kind == Staged && forKind != Near {
			if err := s.evictBackups(bytes, keep); err != nil {
				return err
			}
		}
		if !s.mayEvict(kind, forKind) {
			continue
		}
		if err := s.dropForms(bytes, s.formsKeptFrom(kind)); err != nil {
			return err
		}
		if err := s.evictKind(bytes, kind, keep, 0); err != nil {
			return err
		}
	}
	return s.dropForms(bytes, 0)
}

// evictBackups evicts what goes before staged copies and before the order of the owned entries.
func (s *shard) evictBackups(bytes int64, keep *record) error {
	if s.store.spareBytes.Load() == 0 && !s.store.awaitsReserves.Load() {
		return s.evictLoadedBackups(bytes, keep)
	}
	if err := s.displaceAny(bytes, keep); err != nil {
		return err
	}
	return s.evictSpares(bytes)
}

// mayEvict reports whether there may be records of a kind that can make room for another kind. Only an
// owned entry evicts owned ones.
func (s *shard) mayEvict(kind, forKind Kind) bool {
	if kind == Owned {
		return forKind == Owned
	}
	return s.evictableCopies(kind) > 0
}

// evictKind evicts records of one kind in all shards, but never the one to keep or one that a reserve protects,
// until there is room for more bytes. A live record that Get has found since it last moved gets a second
// chance and moves to the end. It stops when near copies take no more than nearRoom, if that is above 0.
func (s *shard) evictKind(bytes int64, kind Kind, keep *record, nearRoom int64) error {
	var spent shardSet // have no record to evict
	from := s
	chances := maxSecondChances
	for !s.takeRoom(bytes) {
		if nearRoom > 0 && s.store.copyBytes[Near].Load() <= nearRoom {
			return nil
		}
		from = s.store.nextToEvict(lane(kind), from, &spent)
		if from == nil {
			return nil
		}
		if !s.lockOther(from) {
			return errBusy
		}
		k := &from.kinds[kind]
		r := from.nextUnprotected(kind, keep, k.skippedOrNext)
		if r == nil {
			from.skipRound(kind, &spent)
			continue
		}
		from.advanceStride(lane(kind), k.inLineWith(r))
		if chances > 0 && r.touched() && from.ended(r) == live {
			chances--
			k.promote(r)
			continue
		}
		if kind == Near || from.ended(r) == live { // a near copy that has ended may get a new lease
			s.store.noteEviction(kind)
		}
		from.evict(r)
		s.takeSpare(from)
		chances = maxSecondChances
	}
	return nil
}

// evictableCopies returns how many bytes of near or staged copies can be evicted, at most.
func (s *shard) evictableCopies(kind Kind) int64 {
	if kind == Near {
		return s.store.copyBytes[Near].Load() + s.store.formBytes[Near].Load()
	}
	protected := max(s.stagedInReserves(), s.store.pinnedStaged.Load())
	return s.store.copyBytes[Staged].Load() - protected
}

// fits returns ErrFull if eviction cannot free that many bytes. Near and staged entries cannot
// evict owned ones, tombstones, and what a reserve protects. A near copy also leaves the decoded forms
// of a full store their share.
func (s *shard) fits(kind Kind, bytes int64) error {
	if kind == Owned {
		return nil
	}
	budget := s.store.budget
	forms := s.store.formBytes[Owned].Load()
	if kind == Near && s.store.evictsAnyway(Near) {
		forms = max(0, forms-budget/decodedShare)
	}
	room := s.room() + forms + s.evictableCopies(Near) + s.evictableCopies(Staged)
	if kind == Staged {
		room += s.store.spareBytes.Load()
	}
	if bytes <= room {
		return nil
	}
	return fmt.Errorf("%w: a %s entry needs %d bytes, and owned entries and tombstones have %d of %d", ErrFull, kind, bytes, budget-room, budget)
}

// evict removes a record to make room. If it was owned, its cache's floor rises, unless the
// record has ended and no member can have an older version.
func (s *shard) evict(r *record) {
	end := s.ended(r)
	if end != live && (end != cleared || !s.olderElsewhere(r)) {
		s.removeEnded(r, end)
		return
	}
	if r.kind() == Owned {
		s.store.caches.of(r.cache()).evictions.Add(1)
		s.slot(r.hash).evictions++
		s.countMissing(r)
	}
	s.forget(s.slot(r.hash), r.kind(), r.mark(), true)
	if !r.negative() {
		s.addGhost(r)
	}
	s.kinds[r.kind()].Evictions++
	s.remove(r)
}
