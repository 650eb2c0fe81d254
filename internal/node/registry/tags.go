package registry

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/ring"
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
// keeps these, and package peers makes them known to others.

// latestTag returns the generation of a tag. No version here is above its Count.
func (r *Registry) latestTag(scope protocol.Scope) protocol.Generation {
	return protocol.Generation{Count: max(r.store.TagVersionIn(scope.Cache, scope.Tag), r.clock.Now())}
}

// mergeTag notes that a tag was invalidated. What is written here from then on is newer.
func (r *Registry) mergeTag(scope protocol.Scope, version uint64) protocol.Generation {
	r.clock.Observe(version)
	r.store.InvalidateTagIn(scope.Cache, scope.Tag, version)
	return protocol.Generation{Count: r.store.TagVersionIn(scope.Cache, scope.Tag)}
}

// MergeTags takes in tags that another member knows.
func (r *Registry) MergeTags(list []cache.CacheTag) {
	for _, t := range list {
		r.clock.Observe(t.Version)
		r.store.InvalidateTagIn(t.Cache, t.Hash, t.Version)
	}
}
