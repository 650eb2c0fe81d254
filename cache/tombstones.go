package cache

import (
	"cmp"
	"slices"
	"time"
)

// tombstone remembers that everything with this hash, up to this version, is gone. It
// takes 24 bytes, since it does not keep the key. A key with the same hash is deleted too: that
// is a miss, never a wrong hit.
//
// All tombstones of a slot have the same lowest bits in their hash. So these bits hold
// something else: when the tombstone ends, in steps of tombstoneStep, and whether its
// version then goes into the slot's floor.
type tombstone struct {
	hash    uint64
	version uint64
	cache   uint32 // or AnyCache
	// inherited: it marks a Delete, but has the version of a later value that was cleared. So the time
	// of the Delete is not known.
	inherited bool
	// renewed: it has ended, and stays only because of KeepExpired. Its Delete is too old to pass on.
	renewed bool
}

const (
	tombstoneBytes = 24
	tombstoneStep  = 32 * time.Second
	// tombstoneRaisesFloor marks a Delete. A tombstone without it is that of a cleared entry.
	tombstoneRaisesFloor = 1
	// tombstoneSteps is how many ends the other bits can name. A tombstone ends at most half as
	// many steps ahead, so that an end in the past never looks like one in the future.
	tombstoneSteps   = Slots / 2
	longestTombstone = (tombstoneSteps/2 - 2) * tombstoneStep

	// The tombstones of one cache may fill one part in tombstoneShare of the budget, spread evenly
	// over the slots. Even the smallest store has room for minTombstones in a slot.
	tombstoneShare = 21
	minTombstones  = 4
)

func newTombstone(hash uint64, cacheNumber uint32, e *Entry, now time.Duration) tombstone {
	end, raisesFloor := e.Expires, e.RaisesFloor
	if latest := now + longestTombstone; end == 0 || end > latest {
		end, raisesFloor = latest, true
	}
	d := tombstone{hash: hash &^ (Slots - 1), version: e.Version, cache: cacheNumber, inherited: e.AfterDelete}
	d.hash |= uint64((end+tombstoneStep-1)/tombstoneStep) % tombstoneSteps << 1
	if raisesFloor {
		d.hash |= tombstoneRaisesFloor
	}
	return d
}

// key returns the hash without the slot's bits.
func (d tombstone) key() uint64 { return d.hash &^ (Slots - 1) }

func (d tombstone) fullHash(slot int) uint64 { return d.key() | uint64(slot)%Slots }

func (d tombstone) raisesFloor() bool { return d.hash&tombstoneRaisesFloor != 0 }

func (d tombstone) mark() Watermark { return Watermark{d.cache, d.version} }

// inherit makes d count as a Delete if it replaces one.
func (d *tombstone) inherit(older tombstone) {
	if older.raisesFloor() && !d.raisesFloor() && !older.renewed {
		d.hash |= tombstoneRaisesFloor
		d.inherited = true
	}
}

// compare sorts tombstones by version.
func (d tombstone) compare(x tombstone) int {
	return cmp.Or(cmp.Compare(d.version, x.version), cmp.Compare(d.key(), x.key()))
}

// until returns when the tombstone ends, or 0 if that is before now.
func (d tombstone) until(now time.Duration) time.Duration {
	step := uint64(now / tombstoneStep)
	ahead := (d.hash%Slots>>1 - step) % tombstoneSteps
	if ahead >= tombstoneSteps/2 {
		return 0
	}
	return time.Duration(step+ahead) * tombstoneStep
}

// entry returns the entry that Put was given.
func (d tombstone) entry(kind Kind, now time.Duration) Entry {
	return Entry{Kind: kind, Tombstone: true, RaisesFloor: d.raisesFloor(), AfterDelete: d.inherited, Version: d.version, Expires: d.until(now)}
}

// tombstones are those of one slot and kind, sorted by hash, at most one for each hash.
type tombstones []tombstone

func (l tombstones) find(hash uint64) (at int, ok bool) {
	return slices.BinarySearchFunc(l, hash&^(Slots-1), func(d tombstone, key uint64) int { return cmp.Compare(d.key(), key) })
}

// without removes the tombstone of a hash.
func (l tombstones) without(hash uint64) tombstones {
	return slices.DeleteFunc(l, func(d tombstone) bool { return d.key() == hash&^(Slots-1) })
}

// KeepDeletions tells the store whether a member that missed deletions and clears may still
// return. While it is on, tombstones that end raise their slot's floor, and owned entries that are
// cleared leave a tombstone. So nothing older comes back with that member.
func (s *Store) KeepDeletions(on bool) { s.keepDeletions.Store(on) }

// tombstone returns the live tombstone of a hash, or nil.
func (s *shard) tombstone(kind Kind, hash uint64) *tombstone {
	sl := s.slot(hash)
	at, ok := sl.tombstones[kind].find(hash)
	if !ok {
		return nil
	}
	if d := &sl.tombstones[kind][at]; d.until(s.now()) > s.now() {
		return d
	}
	s.expireTombstones(sl, kind)
	if at, renewed := sl.tombstones[kind].find(hash); renewed {
		return &sl.tombstones[kind][at]
	}
	return nil
}

// deleted reports whether a tombstone covers this hash and version.
func (s *shard) deleted(kind Kind, hash, version uint64) bool {
	d := s.tombstone(kind, hash)
	return d != nil && d.version >= version
}

// delete removes everything with a hash up to the version of e, and leaves a tombstone until e
// expires.
func (s *shard) delete(hash uint64, cacheNumber uint32, e *Entry) (Result, error) {
	// The call cannot start again once it has removed a record. So it makes sure now that it will find room.
	if !s.takeRoom(tombstoneBytes) {
		if !s.trySeveral() {
			return 0, errBusy
		}
		if e.Kind == Staged { // no other call may take the room that fits has seen
			s.lockOthers()
			_ = s.displaceAny(tombstoneBytes, nil) // it has all shards
		}
	}
	sl, d := s.slot(hash), newTombstone(hash, cacheNumber, e, s.now())
	rank := e.Kind
	if s.reserveOf(cacheNumber) >= 0 && !sl.spare {
		rank = Owned
	}
	if err := s.fits(rank, tombstoneBytes); err != nil && !s.deleted(e.Kind, hash, e.Version) {
		sl.noteRefusal()
		if e.RaisesFloor {
			sl.forgetDeletions(cacheNumber, e.Version)
		}
		return 0, err
	}
	if !s.removeDeleted(e.Kind, hash, d) {
		return Older, nil
	}
	s.uncountMissing(e.Kind, hash, cacheNumber)
	if e.Expires != 0 && s.now() >= e.Expires {
		s.forget(sl, e.Kind, d.mark(), e.RaisesFloor || s.store.keepDeletions.Load())
		return Older, nil
	}
	s.addTombstone(sl, e.Kind, d)
	if e.Kind == Owned {
		s.store.changed(hash) // also if the key had no value
	}
	_ = s.makeRoom(0, rank, nil) // the tombstone stays in any case
	return Stored, nil
}

// removeDeleted removes the records that a new tombstone covers. It returns false if an older
// tombstone covers the new one too. If the new one is that of a Delete, the older one counts as a
// Delete from then on.
func (s *shard) removeDeleted(kind Kind, hash uint64, d tombstone) bool {
	if old := s.tombstone(kind, hash); old != nil && old.version >= d.version {
		old.inherit(d)
		return false
	}
	s.withHash(kind, hash, func(r *record) {
		if r.version <= d.version {
			s.remove(r)
		}
	})
	return true
}

// addTombstone adds a tombstone, or replaces that of its hash. If that was a Delete, the new one
// counts as one too. If the slot has too many, it forgets one. It makes no room: a tombstone that takes
// the place of a record or of a staged tombstone needs none.
func (s *shard) addTombstone(sl *slot, kind Kind, d tombstone) {
	l := sl.tombstones[kind]
	sl.due = min(sl.due, d.until(s.now()))
	at, ok := l.find(d.hash)
	if ok {
		d.inherit(l[at])
		l[at] = d
		return
	}
	if len(l) == cap(l) { // leave little spare room, where Insert would double the list
		l = append(make(tombstones, 0, len(l)+len(l)/8+4), l...)
	}
	l = slices.Insert(l, at, d)
	if d, ok := l.surplus(d.cache, s.store.maxTombstones, s.store.allTombstones); ok {
		s.forget(sl, kind, d.mark(), true)
		if d.raisesFloor() {
			sl.forgetDeletions(d.cache, d.version)
		}
		l = l.without(d.hash)
	}
	s.setTombstones(sl, kind, l)
}

// setTombstones replaces the tombstones of a slot and kind.
func (s *shard) setTombstones(sl *slot, kind Kind, l tombstones) {
	more := len(l) - len(sl.tombstones[kind])
	s.kinds[kind].tombstones += more
	s.kinds[kind].Bytes += int64(more) * tombstoneBytes
	sl.tombstones[kind] = l
}

// expireTombstones removes the tombstones of a slot and kind that have ended.
func (s *shard) expireTombstones(sl *slot, kind Kind) {
	if kind == Owned && s.store.keepExpired.Load() {
		sl.tombstones[kind].renew(s.now())
	}
	s.setTombstones(sl, kind, slices.DeleteFunc(sl.tombstones[kind], func(d tombstone) bool {
		end := d.until(s.now())
		if end > s.now() {
			sl.due = min(sl.due, end)
			return false
		}
		s.forget(sl, kind, d.mark(), d.raisesFloor() || s.store.keepDeletions.Load())
		return true
	}))
}
