package cache

import (
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// missing counts the values of a cache that the store had no room for, and that other stores may still have.
// A value counts until its key is written or deleted, until all of the values have ended, or until its slot is reset.
type missing struct {
	salt       uint64 // of its fingerprints, so that those of an ended count match no key
	count      atomic.Int64
	until      atomic.Uint64 // the latest expiry of the counted values
	generation atomic.Uint64 // the highest generation of the counted values
	bySlot     [Slots]uint8  // the count for each slot, saturating at 255; guarded by the lock of the slot's shard
}

// maxMissingKeys is how many fingerprints of missing values a slot keeps. Further ones replace these, and a value
// without a fingerprint still counts after its deletion. Lowering the count at every deletion would hide missing values.
const maxMissingKeys = 32

func (m *missing) fingerprint(hash uint64) uint32 { return uint32(mix(hash ^ mix(m.salt))) }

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
		m := &missing{salt: r.version}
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
	if m.bySlot[r.hash%Slots] == math.MaxUint8 {
		return
	}
	m.bySlot[r.hash%Slots]++
	m.count.Add(1)
	if key := m.fingerprint(r.hash); len(sl.missing) < maxMissingKeys {
		sl.missing = append(sl.missing, key)
	} else {
		sl.missing[key%maxMissingKeys] = key
	}
}

// uncountMissing is called for each new owned record or tombstone. If the key's value was missing, it no longer counts.
func (s *shard) uncountMissing(kind Kind, hash uint64, cacheNumber uint32) {
	sl := s.slot(hash)
	if kind != Owned || len(sl.missing) == 0 || cacheNumber == AnyCache {
		return
	}
	m := s.store.caches.of(cacheNumber).missing.Load()
	if m == nil || m.bySlot[hash%Slots] == 0 {
		return
	}
	if at := slices.Index(sl.missing, m.fingerprint(hash)); at >= 0 {
		sl.missing = slices.Delete(sl.missing, at, at+1)
		m.bySlot[hash%Slots]--
		m.count.Add(-1)
	}
}

// ResetMissing removes a slot's values from the counts of Missing. Call it when no other store has values of the slot that
// this store lacks. DropSlot does so too when it drops owned entries.
func (s *Store) ResetMissing(slot int) {
	sh, sl := s.lockSlot(slot)
	defer sh.mu.Unlock()
	sh.resetMissing(slot, sl)
}

func (s *shard) resetMissing(slot int, sl *slot) {
	if sl.missing == nil {
		return
	}
	sl.missing = nil
	for c := range s.store.caches.all {
		if m := c.missing.Load(); m != nil {
			m.count.Add(-int64(m.bySlot[slot%Slots]))
			m.bySlot[slot%Slots] = 0
		}
	}
}
