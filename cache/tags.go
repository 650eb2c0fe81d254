package cache

import (
	"slices"
	"sync"
	"sync/atomic"
)

// tags remembers which tags were invalidated. An entry that has one of them, and no higher
// version than the tag, has ended.
//
// Each cache has room for a number of tags. When it has more, its oldest quarter is forgotten, and a
// watermark takes their place: it ends all tagged entries of that cache up to its version. A
// watermark rises before the tags go, and readers look at it last. So they find one of the two.
type tags struct {
	shards     atomic.Pointer[[TagShards]tagShard] // nil before the first tag
	all        atomic.Uint64                       // the watermark of all caches
	newest     atomic.Uint64                       // the highest version of the tags of AnyCache
	digest     atomic.Uint64                       // the sum of those of all shards
	multiplier uint64                              // see tagTable.place
	room       int                                 // of each cache
	forgot     func(cacheNumber uint32, count int) // Config.ForgotTags

	mu         sync.Mutex // guards what follows, and all writes
	counts     map[uint32]int
	total      int
	watermarks map[uint32]uint64 // by cache: the number of the change that last raised it
	changes    uint64
}

const (
	// MaxTags is how many invalidated tags of a cache even the smallest store remembers. A larger one
	// remembers one for every 1,024 bytes of its budget. Beyond that the oldest are forgotten. That
	// ends every tagged entry of that cache up to the newest forgotten version.
	MaxTags = 1 << 14
	// AllTags stands for every tag in InvalidateTagIn.
	AllTags = ^uint64(0)

	// bytesPerTag of the budget give a cache room for one tag. Three quarters of them always stay.
	bytesPerTag = 768
)

// Tag is an invalidated tag: the entries that have it ended up to this version.
type Tag struct{ Hash, Version uint64 }

// version returns the version of a tag, or 0 if the store does not remember it.
func (t *tags) version(tag uint64) uint64 {
	if shards := t.shards.Load(); shards != nil {
		if p := shards[shardOf(tag)].find(tag, t.multiplier); p != nil {
			return p.version.Load()
		}
	}
	return 0
}

// tagWatermark returns the version up to which all tagged entries of a cache have ended.
func (s *Store) tagWatermark(cacheNumber uint32) uint64 {
	if cacheNumber >= MaxCaches {
		return s.tags.all.Load()
	}
	return max(s.tags.all.Load(), s.caches.of(cacheNumber).tags.Load())
}

// InvalidateTagIn ends all entries of a cache that have the tag, up to a version. Later calls never
// return these entries. Their memory is freed later. It reports whether it has changed anything. The
// cache may be AnyCache, and the tag AllTags. No two caches may use the same tag.
func (s *Store) InvalidateTagIn(cacheNumber uint32, tag, version uint64) bool {
	t := &s.tags
	t.mu.Lock()
	defer t.mu.Unlock()
	cacheNumber = min(cacheNumber, AnyCache)
	if tag == 0 || version <= s.TagVersionIn(cacheNumber, tag) {
		return false
	}
	if t.counts == nil {
		t.counts, t.watermarks = make(map[uint32]int), make(map[uint32]uint64)
		t.shards.Store(new([TagShards]tagShard))
	}
	if cacheNumber == AnyCache {
		raise(&t.newest, version)
	} else {
		raise(&s.caches.of(cacheNumber).newestTag, version)
	}
	if tag == AllTags {
		s.forgetTags(cacheNumber, version)
	} else if t.set(cacheNumber, Tag{tag, version}); t.counts[cacheNumber] > t.room {
		s.forgetTags(cacheNumber, t.oldestQuarter(cacheNumber))
	} else if t.total > fullCaches*t.room {
		largest := t.largest()
		s.forgetTags(largest, t.oldestQuarter(largest))
	}
	s.countClear(cacheNumber, tagFilter(tag))
	s.changed(tag)
	s.changed(TagsTopic(cacheNumber))
	return true
}

// set raises the version of a tag. The caller holds mu.
func (t *tags) set(cacheNumber uint32, x Tag) {
	sh := &t.shards.Load()[shardOf(x.Hash)]
	t.changes++
	sh.changed = t.changes
	before := sh.digest
	if p := sh.find(x.Hash, t.multiplier); p == nil {
		sh.add(x, t.changes<<cacheBits|uint64(cacheNumber), t.multiplier)
		t.total++
	} else {
		t.counts[p.cache()]--
		cacheNumber = min(cacheNumber, p.cache()) // one of them may be AnyCache
		sh.digest += x.fingerprint() - Tag{x.Hash, p.version.Load()}.fingerprint()
		p.fill(x, t.changes<<cacheBits|uint64(cacheNumber))
	}
	t.counts[cacheNumber]++
	t.digest.Add(sh.digest - before)
}

// largest returns the cache with the most tags. The caller holds mu.
func (t *tags) largest() (largest uint32) {
	for number, count := range t.counts {
		if count > t.counts[largest] {
			largest = number
		}
	}
	return largest
}

// oldestQuarter returns the highest version in the oldest quarter of a cache's tags. The caller holds mu.
func (t *tags) oldestQuarter(cacheNumber uint32) uint64 {
	versions := make([]uint64, 0, t.counts[cacheNumber])
	shards := t.shards.Load()
	for i := range shards {
		for p := range shards[i].each {
			if p.cache() == cacheNumber {
				versions = append(versions, p.version.Load())
			}
		}
	}
	slices.Sort(versions)
	return versions[max(len(versions)/4-1, 0)]
}

// forgetTags raises the watermark of a cache, and drops the tags that it covers. The caller holds mu.
func (s *Store) forgetTags(cacheNumber uint32, upTo uint64) {
	t, before := &s.tags, s.tags.total
	s.forgotTags.Store(int64(s.clock()))
	if cacheNumber == AnyCache {
		raise(&t.all, upTo)
	} else {
		raise(&s.caches.of(cacheNumber).tags, upTo)
	}
	s.countClear(cacheNumber, cacheFilter(cacheNumber))
	s.changed(AllTags)
	t.changes++
	t.watermarks[cacheNumber] = t.changes
	shards := t.shards.Load()
	for i := range shards {
		if shards[i].used == 0 {
			continue
		}
		digest := shards[i].digest
		shards[i].rebuild(t.multiplier, func(p *tagPlace) bool {
			covered := p.version.Load() <= s.tagWatermark(p.cache())
			if covered {
				t.counts[p.cache()]--
				t.total--
			}
			return !covered
		})
		t.digest.Add(shards[i].digest - digest)
	}
	if t.forgot != nil && t.total < before {
		t.forgot(cacheNumber, before-t.total)
	}
}

// freeTags forgets all tags. The store must have no tagged entry.
func (s *Store) freeTags() {
	t := &s.tags
	t.mu.Lock()
	defer t.mu.Unlock()
	t.shards.Store(nil)
	t.digest.Store(0)
	t.counts, t.watermarks, t.total = nil, nil, 0
}

// InvalidatedIn reports whether an entry of a cache with these tags and this version has ended.
func (s *Store) InvalidatedIn(cacheNumber uint32, tags []uint64, version uint64) bool {
	for _, tag := range tags {
		if s.tags.version(tag) >= version {
			return true
		}
	}
	return len(tags) > 0 && s.tagWatermark(cacheNumber) >= version
}

// TagVersionIn returns the version up to which entries of a cache with a tag have ended.
func (s *Store) TagVersionIn(cacheNumber uint32, tag uint64) uint64 {
	version := s.tags.version(tag)
	return max(version, s.tagWatermark(cacheNumber))
}

// NewestTagVersion returns the highest version of all invalidated tags of a cache. Its number is below MaxCaches.
func (s *Store) NewestTagVersion(cacheNumber uint32) uint64 {
	return max(s.tags.newest.Load(), s.caches.of(cacheNumber).newestTag.Load())
}

// TagsTopic returns the topic that Config.Changed gets when any tag of a cache is invalidated. The cache may be AnyCache.
func TagsTopic(cacheNumber uint32) uint64 { return ^CacheTopic(cacheNumber) }
