package cache

// Stores tell each other their tags. There may be a million, so the changes are numbered, and the
// tags are divided into shards with a digest each. Only what is new or differs has to travel.

// TagShards is the number of shards.
const TagShards = 1 << tagShardBits

const tagShardBits = 10

func shardOf(tag uint64) uint64 { return tag * 0x9e3779b97f4a7c15 >> (64 - tagShardBits) }

// CacheTag is a tag with its cache, which may be AnyCache. A watermark has the hash AllTags.
type CacheTag struct {
	Cache uint32
	Tag
}

// TagChanges returns how often the store's tags have changed.
func (s *Store) TagChanges() uint64 {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	return s.tags.changes
}

// TagDigest returns the sum of TagDigests.
func (s *Store) TagDigest() uint64 { return s.tags.digest.Load() }

// TagDigests returns the digest of each shard. Shards with the same digest have the same tags.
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

// AppendTags appends the tags of a shard that have changed since TagChanges returned since. It
// appends none if the shard has the given digest. That of an empty shard is 0.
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

// AppendTagWatermarks appends the watermarks that have risen since TagChanges returned since. Call it
// after AppendTags: a watermark may replace tags at any time.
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
