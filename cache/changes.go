package cache

// A caller that waits for an entry to change learns of it from Config.Changed. That gets a topic:
//
//   - the hash of a key, when an owned entry is stored or removed,
//   - the hash of a tag, when it is invalidated,
//   - CacheTopic, when a cache is cleared,
//   - AllTags, when tags are forgotten.
//
// An entry that expires has no topic of its own. The caller knows its end.

// CacheTopic returns the topic of a cache for Config.Changed. It is at least Slots, so callers
// can use the lower numbers for slots.
func CacheTopic(cacheNumber uint32) uint64 { return Slots + uint64(cacheNumber) }

// changed tells Config.Changed of a topic.
func (s *Store) changed(topic uint64) {
	if s.onChange != nil {
		s.onChange(topic)
	}
}
