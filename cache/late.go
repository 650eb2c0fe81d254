package cache

import "time"

// KeepExpired tells the store whether a member may still return with entries that this store has never seen. A new write
// may supersede such an entry, which must not come back when the new value expires. So while this is on, an owned entry
// that expires leaves a tombstone. Tombstones also last for as long as there is room, because the floor (watermark) that
// replaces them would reject all of that member's entries.
func (s *Store) KeepExpired(on bool) { s.keepExpired.Store(on) }

// putExpired stores a tombstone for an owned record that had already expired when Put got it. See Store.KeepExpired.
func (s *shard) putExpired(r *record) error {
	sl := s.slot(r.hash)
	sl.expired = max(sl.expired, r.expires)
	s.forget(sl, Owned, r.mark(), false)
	_, err := s.delete(r.hash, r.cache(), &Entry{Tombstone: true, Version: r.version, Expires: s.now() + clearedFor})
	return err
}

// renew extends each expired tombstone until clearedFor after now, and marks it as renewed.
func (l tombstones) renew(now time.Duration) {
	for i, d := range l {
		if d.until(now) <= now {
			e := Entry{Version: d.version, Expires: now + clearedFor, RaisesFloor: d.raisesFloor(), AfterDelete: d.inherited}
			l[i] = newTombstone(d.hash, d.cache, &e, now)
			l[i].renewed = true
		}
	}
}

// DropUpTo removes all values up to a version, and refuses them from then on. It raises every slot's floor to that
// version, and returns how many owned values it has removed.
func (s *Store) DropUpTo(version uint64) (owned int) {
	raise(&s.droppedUpTo, version)
	for slot := range Slots {
		owned += s.dropInSlot(slot, version)
	}
	return owned
}

// DroppedUpTo returns the highest version that was passed to DropUpTo, or 0.
func (s *Store) DroppedUpTo() uint64 { return s.droppedUpTo.Load() }

func (s *Store) dropInSlot(slot int, version uint64) (owned int) {
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	sh.raiseFloors(sl, Floors{Rest: version})
	for kind := range AllKinds.each {
		sh.each(slot, kind, func(r *record) {
			if r.version > version {
				return
			}
			if kind == Owned {
				owned++
			}
			sh.remove(r)
		})
	}
	return owned
}

func (s *Store) isDropped(version uint64) bool {
	upTo := s.droppedUpTo.Load()
	return upTo != 0 && version <= upTo
}
