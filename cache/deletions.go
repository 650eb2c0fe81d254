package cache

import (
	"cmp"
	"slices"
)

// A slot has room for a limited number of tombstones of each cache. When it drops one early, it
// keeps a watermark for that cache: any of its keys may have been deleted up to that version.

const (
	// AnyCache is the cache of a deletion or a tag whose cache is not known. When the store forgets
	// such a one, that concerns all caches.
	AnyCache = MaxCaches
	// fullCaches is how many caches can use all their room for tombstones, or for tags, at the same
	// time. Beyond that, the cache that has most gives way.
	fullCaches = 4
	// MaxWatermarks is how many caches have a watermark of their own in a slot.
	MaxWatermarks = 64
)

// Watermark says that something of a cache was forgotten, up to a version.
type Watermark struct {
	Cache   uint32
	Version uint64
}

// surplus returns the tombstone to forget, if there are too many after one of a cache was added.
// room is for each cache, and total for all.
func (l tombstones) surplus(added uint32, room, total int) (tombstone, bool) {
	if len(l) <= room {
		return tombstone{}, false
	}
	if oldest, count := l.oldest(added); count > room {
		return oldest, true
	}
	if len(l) <= total {
		return tombstone{}, false
	}
	counts, largest := make(map[uint32]int), added
	for _, d := range l {
		if counts[d.cache]++; counts[d.cache] > counts[largest] {
			largest = d.cache
		}
	}
	if counts[added] == counts[largest] {
		largest = added
	}
	oldest, _ := l.oldest(largest)
	return oldest, true
}

// oldest returns the tombstone of a cache with the lowest version, and how many that cache has.
func (l tombstones) oldest(cacheNumber uint32) (oldest tombstone, count int) {
	for _, d := range l {
		if d.cache != cacheNumber {
			continue
		}
		if count++; count == 1 || d.compare(oldest) < 0 {
			oldest = d
		}
	}
	return oldest, count
}

// forgetDeletions raises a cache's watermark. If there are too many, the lowest one counts for
// all caches from then on.
func (sl *slot) forgetDeletions(cacheNumber uint32, version uint64) {
	i := slices.IndexFunc(sl.watermarks, func(w Watermark) bool { return w.Cache == cacheNumber })
	switch {
	case version <= sl.deletions:
		return
	case cacheNumber == AnyCache:
		sl.deletions = version
	case i >= 0:
		sl.watermarks[i].Version = max(sl.watermarks[i].Version, version)
	default:
		sl.watermarks = append(sl.watermarks, Watermark{cacheNumber, version})
	}
	if len(sl.watermarks) > MaxWatermarks {
		sl.deletions = slices.MinFunc(sl.watermarks, func(a, b Watermark) int { return cmp.Compare(a.Version, b.Version) }).Version
	}
	sl.watermarks = slices.DeleteFunc(sl.watermarks, func(w Watermark) bool { return w.Version <= sl.deletions })
}

// Deletions says when a key was last deleted, as versions. 0 means never.
type Deletions struct {
	// Known is the latest Delete of the key, or invalidation of one of the tags. The tombstone of a
	// Delete stays when the key is stored again.
	Known uint64
	// Possible is the latest one that the store may have forgotten.
	Possible uint64
}

// Deletions returns what the store knows of the deletions of a key, and of the tags of its next
// value. The caller may know that the slot lacks deletions up to the version lost.
func (s *Store) Deletions(ref Ref, tags []uint64, lost uint64) (d Deletions) {
	sh, sl := s.lockSlot(int(ref.Hash % Slots))
	defer sh.unlock()
	r := sh.live(Owned, &ref)
	d.Possible = max(sl.deletions, lost)
	for _, w := range sl.watermarks {
		if w.Cache == ref.Cache {
			d.Possible = max(d.Possible, w.Version)
		}
	}
	switch {
	case r == nil || r.negative():
	case r.afterDelete():
		d.Possible = min(d.Possible, r.version)
	default:
		d.Possible = 0
	}
	switch t := sh.tombstone(Owned, ref.Hash); {
	case t == nil || !t.raisesFloor():
	case t.inherited:
		d.Possible = max(d.Possible, t.version)
	default:
		d.Known = t.version
	}
	for _, tag := range tags {
		d.Known = max(d.Known, s.tags.version(tag))
	}
	if len(tags) > 0 {
		d.Possible = max(d.Possible, s.tagWatermark(ref.Cache))
	}
	return d
}

// ForgottenDeletions returns the watermarks of a slot's deletions. One may be for AnyCache.
func (s *Store) ForgottenDeletions(slot int) []Watermark {
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	list := slices.Clone(sl.watermarks)
	if sl.deletions > 0 {
		list = append(list, Watermark{AnyCache, sl.deletions})
	}
	return list
}

// RaiseWatermarks says that deletions of a slot may have been forgotten, up to these versions.
func (s *Store) RaiseWatermarks(slot int, list []Watermark) {
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	for _, w := range list {
		sl.forgetDeletions(w.Cache, w.Version)
	}
}
