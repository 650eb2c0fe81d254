package registry

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// Of implements protocol.Generations.
func (r *Registry) Of(number uint32) protocol.Generation {
	if number == Unlisted {
		return protocol.Generation{}
	}
	return *r.Numbered(number).gen.Load()
}

// Latest implements protocol.Generations.
func (r *Registry) Latest(scope protocol.Scope) protocol.Generation {
	if scope.Tag != 0 {
		return r.latestTag(scope)
	}
	g := r.Of(scope.Cache)
	g.Count = max(g.Count, r.store.NewestGeneration(scope.Cache))
	return g
}

// Merge implements protocol.Generations.
func (r *Registry) Merge(scope protocol.Scope, g protocol.Generation) protocol.Generation {
	if scope.Tag != 0 {
		return r.mergeTag(scope, g.Count)
	}
	s := r.Numbered(scope.Cache)
	if now := *s.gen.Load(); now == g || now.Count > g.Count {
		return now
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.set(s, s.gen.Load().Merge(g))
}

// Forget implements protocol.Generations.
func (r *Registry) Forget(scope protocol.Scope, g protocol.Generation) bool {
	return scope.Tag == 0 && r.store.ClearedEverywhere(scope.Cache, g.Count)
}

// Raise implements protocol.Generations.
func (r *Registry) Raise(scope protocol.Scope, above protocol.Generation) protocol.Generation {
	if scope.Tag != 0 {
		r.mergeTag(scope, max(above.Count+1, r.clock.Present()))
		// A write that was let through before has its version by now.
		return r.mergeTag(scope, r.latestTag(scope).Count+1)
	}
	s := r.Numbered(scope.Cache)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.set(s, protocol.Generation{Count: max(s.gen.Load().Count+1, above.Count+1, r.clock.Present()), Raiser: r.self})
}

// set changes a generation. It tells the store first: once the new generation can be seen,
// no entry of an older one is served. The caller holds mu.
func (r *Registry) set(s *Namespace, g protocol.Generation) protocol.Generation {
	if old := *s.gen.Load(); g != old {
		r.store.RaiseGeneration(s.Number, g.Count)
		s.gen.Store(&g)
		r.digest.Add(s.mark(g) - s.mark(old))
	}
	return g
}

// mark is what a generation adds to the digest. It is 0 for a cache that was never cleared.
func (s *Namespace) mark(g protocol.Generation) uint64 {
	if g.Count == 0 {
		return 0
	}
	return ring.Mix(s.Hasher.Seed() ^ ring.Mix(g.Count^ring.Mix(uint64(g.Raiser))))
}

// Digest implements protocol.Generations. It covers the tags too.
func (r *Registry) Digest() uint64 { return r.digest.Load() + r.store.TagDigest() }

// ClearsDigest is Digest without the tags.
func (r *Registry) ClearsDigest() uint64 { return r.digest.Load() }

// Replace is MergeAll for a client, which has no entries. It also lowers generations.
func (r *Registry) Replace(list []protocol.ScopeGeneration) {
	known := make(map[protocol.Scope]protocol.Generation, len(list))
	for _, g := range list {
		known[g.Scope] = g.Generation
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.All() {
		r.set(s, known[protocol.Scope{Cache: s.Number}])
	}
}

// cleared is the last result of List, and the digest at that time.
type cleared struct {
	digest uint64
	list   []protocol.ScopeGeneration
}

// List implements protocol.Generations. Every Sync needs the list, so it is made again only
// after a clear.
func (r *Registry) List() []protocol.ScopeGeneration {
	digest := r.digest.Load() // first: the list may be newer than its digest, but not older
	if c := r.cleared.Load(); c != nil && c.digest == digest {
		return c.list
	}
	c := &cleared{digest: digest}
	for _, s := range r.All() {
		if g := *s.gen.Load(); g.Count > 0 {
			c.list = append(c.list, protocol.ScopeGeneration{Scope: protocol.Scope{Cache: s.Number}, Generation: g})
		}
	}
	r.cleared.Store(c)
	return c.list
}

// MergeAll takes in the generations that another member knows.
func (r *Registry) MergeAll(list []protocol.ScopeGeneration) {
	for _, g := range list {
		r.Merge(g.Scope, g.Generation)
	}
}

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
