package cache

import (
	"math"
	"sync/atomic"
	"time"
)

// missing counts the values of a cache that the store had no room for, and that other stores may still have.
// It keeps no keys, so a value counts until all of them have ended, or until its slot is reset.
type missing struct {
	count      atomic.Int64
	until      atomic.Uint64 // the latest expiry of the counted values
	generation atomic.Uint64 // the highest generation of the counted values
	bySlot     [Slots]uint8  // the count for each slot, saturating at 255; guarded by the lock of the slot's shard
}

// missingOf returns a cache's count of values that did not fit. It is nil if there were none, or all have expired or been cleared.
func (s *Store) missingOf(c *cacheState) *missing {
	m := c.missing.Load()
	if m == nil || m.generation.Load() < c.generation.Load() || time.Duration(m.until.Load()) <= s.clock() {
		return nil
	}
	return m
}

// missingFor returns a cache's count of values that did not fit, to which the caller will add r. If the cache has no
// current count, it starts one. Concurrent callers get the same count.
func (s *Store) missingFor(c *cacheState, r *record) *missing {
	for {
		ended := c.missing.Load()
		if m := s.missingOf(c); m != nil {
			return m
		}
		m := new(missing)
		m.until.Store(uint64(r.until()))
		m.generation.Store(r.generation)
		if c.missing.CompareAndSwap(ended, m) {
			return m
		}
	}
}

// Missing estimates how many values of a cache were evicted or refused, and may still be in other stores. It is 0 only
// if there is none. Spare slots do not count. cacheNumber must be below MaxCaches.
func (s *Store) Missing(cacheNumber uint32) int {
	if m := s.missingOf(s.caches.of(cacheNumber)); m != nil {
		return int(m.count.Load())
	}
	return 0
}

// CountMissing adds to Missing an entry that the store should hold but had no room for. It ignores tombstones, and entries
// that have expired or were invalidated.
func (s *Store) CountMissing(ref Ref, e Entry) { s.countUnfit(ref, e, (*shard).countMissing) }

// CountEviction counts an entry that did not fit, and that no other store will keep, as an eviction in its cache's Usage.
// LostToEviction then returns true for its key. It ignores tombstones, and entries that have expired or were
// invalidated.
func (s *Store) CountEviction(ref Ref, e Entry) { s.countUnfit(ref, e, (*shard).countEviction) }

// NoteEvicted makes LostToEviction return true for an entry that another store has evicted. It changes no counter.
func (s *Store) NoteEvicted(ref Ref, e Entry) { s.countUnfit(ref, e, (*shard).addGhost) }

func (s *Store) countUnfit(ref Ref, e Entry, count func(*shard, *record)) {
	if e.Tombstone || ref.Cache >= MaxCaches {
		return
	}
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	e.Kind, e.Value = Owned, nil
	count(sh, newRecord(&ref, &e))
}

func (s *shard) countEviction(r *record) {
	if s.ended(r) == live {
		s.store.caches.of(r.cache()).evictions.Add(1)
		s.addGhost(r)
	}
}

func (s *shard) addGhost(r *record) { s.kinds[r.kind()].evicted(r, endOfGhost(r, s.now())) }

func (s *shard) countMissing(r *record) {
	sl, c := s.slot(r.hash), s.store.caches.of(r.cache())
	if sl.spare || r.negative() || s.ended(r) != live {
		return
	}
	m := s.store.missingFor(c, r)
	raise(&m.until, uint64(r.until()))
	raise(&m.generation, r.generation)
	if inSlot := &m.bySlot[r.hash%Slots]; *inSlot < math.MaxUint8 {
		*inSlot++
		m.count.Add(1)
	}
	sl.hasMissing = true
}

// ResetMissing removes a slot's values from the counts of Missing. Call it when no other store has values of the slot that
// this store lacks. DropSlot does so too when it drops owned entries.
func (s *Store) ResetMissing(slot int) {
	sh, sl := s.lockSlot(slot)
	defer sh.mu.Unlock()
	sh.resetMissing(slot, sl)
}

func (s *shard) resetMissing(slot int, sl *slot) {
	if !sl.hasMissing {
		return
	}
	sl.hasMissing = false
	for c := range s.store.caches.all {
		if m := c.missing.Load(); m != nil {
			m.count.Add(-int64(m.bySlot[slot%Slots]))
			m.bySlot[slot%Slots] = 0
		}
	}
}
