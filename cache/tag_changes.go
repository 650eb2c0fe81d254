package cache

// Stores replicate their invalidated tags to each other. There may be a million, so the changes are numbered, and the
// tags are divided into shards with a digest each. Only tags that are new, in shards that differ, have to be sent.

// TagShards is the number of shards into which the invalidated tags are divided.
const TagShards = 1 << tagShardBits

const tagShardBits = 10

func shardOf(tag uint64) uint64 { return tag * 0x9e3779b97f4a7c15 >> (64 - tagShardBits) }

// CacheTag is an invalidated tag with its cache, which may be AnyCache. If its Hash is AllTags, it invalidates all
// tagged entries of the cache up to its Version.
type CacheTag struct {
	Cache uint32
	Tag
}

// TagChanges returns a counter that rises with each change to the store's set of invalidated tags.
func (s *Store) TagChanges() uint64 {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	return s.tags.changes
}

// TagDigest returns one digest of all invalidated tags, which is the sum of TagDigests.
func (s *Store) TagDigest() uint64 { return s.tags.digest.Load() }

// TagDigests returns a digest for each shard of the invalidated tags. Stores with equal digests have the same tags there.
func (s *Store) TagDigests() []uint64 {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	digests := make([]uint64, TagShards)
	if shards := s.tags.shards.Load(); shards != nil {
		for i := range shards {
			digests[i] = shards[i].digest
		}
	}
	return digests
}

// AppendTags appends the invalidated tags of a shard that have changed after since, an earlier result of TagChanges. It
// appends none if the shard's digest equals unless. The digest of an empty shard is 0.
func (s *Store) AppendTags(dst []CacheTag, shard int, since, unless uint64) []CacheTag {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	shards := s.tags.shards.Load()
	if shards == nil || shard < 0 || shard >= TagShards || shards[shard].changed <= since || shards[shard].digest == unless {
		return dst
	}
	for p := range shards[shard].each {
		if p.change() > since {
			dst = append(dst, CacheTag{p.cache(), Tag{p.tag.Load(), p.version.Load()}})
		}
	}
	return dst
}

// AppendTagWatermarks appends the caches' tag watermarks that have risen after since, an earlier result of TagChanges.
// Call it after AppendTags, because the store may replace old tags with a watermark at any time.
func (s *Store) AppendTagWatermarks(dst []CacheTag, since uint64) []CacheTag {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	for number, change := range s.tags.watermarks {
		if change > since {
			dst = append(dst, CacheTag{number, Tag{AllTags, s.tagWatermark(number)}})
		}
	}
	return dst
}
