package registry

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// Tag returns the hash that stands for a tag of the cache.
func (s *Namespace) Tag(name string) uint64 {
	h := ring.Mix(s.Hasher.Hash(name)) // a tag and a key of the same name are apart
	if h == 0 || h == cache.AllTags {
		return 1
	}
	return h
}

// Entries with a tag compare their versions with that of its last invalidation. The store
// keeps these, and the registry makes them known to others.

// latestTag returns the generation of a tag. No version here is above its Count.
func (r *Registry) latestTag(tag uint64) protocol.Generation {
	return protocol.Generation{Count: max(r.store.TagVersion(tag), r.clock.Now())}
}

// mergeTag notes that a tag was invalidated. What is written here from then on is newer.
func (r *Registry) mergeTag(tag, version uint64) protocol.Generation {
	r.clock.Observe(version)
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.store.TagVersion(tag)
	if r.store.InvalidateTag(tag, version) {
		r.digest.Add(markTag(tag, version) - markTag(tag, old))
	}
	return protocol.Generation{Count: max(old, version)}
}

func markTag(tag, version uint64) uint64 {
	if version == 0 {
		return 0
	}
	return ring.Mix(tag ^ ring.Mix(version))
}
