package cache

import (
	"cmp"
	"slices"
)

// A slot has room for a limited number of tombstones of each cache. When it drops one early, it
// keeps a watermark for that cache: any of its keys may have been deleted up to that version.

const (
	// AnyCache is the cache number of a deletion or an invalidated tag whose cache is not known. When the store
	// forgets such a deletion or tag, the watermark rises for all caches.
	AnyCache = MaxCaches
	// fullCaches is how many caches can fill their whole quota of tombstones, or of invalidated tags, at the same
	// time. Beyond that total, the cache that has the most loses its oldest.
	fullCaches = 4
	// MaxWatermarks is how many caches can have their own watermark of forgotten deletions in one slot.
	MaxWatermarks = 64
)

// Watermark says that the store may have forgotten entries or deletions of a cache, up to and including Version.
type Watermark struct {
	Cache   uint32
	Version uint64
}

// surplus returns the tombstone to drop if the list is too long, now that the cache numbered added has got another.
// room is the limit for each cache, and total is the limit for all caches together.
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

// forgetDeletions records that the slot may have forgotten deletions of a cache up to a version. If more than
// MaxWatermarks caches then have a watermark, the lowest becomes the shared watermark of all caches.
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
	// Known is the version of the key's latest Delete, or of the latest invalidation of one of the given tags. The
	// tombstone of a Delete stays when the key is stored again.
	Known uint64
	// Possible is the highest version at which the key may have been deleted without the store remembering it.
	Possible uint64
}

// Deletions returns when a key was last deleted, or one of the given tags invalidated. lost is a version up to which the
// caller knows that the slot may have missed deletions, or 0.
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

// ForgottenDeletions returns, for each cache, the version up to which a slot may have forgotten deletions. The list may
// include a watermark for AnyCache, which applies to all caches.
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
