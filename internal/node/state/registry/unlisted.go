package registry

import (
	"strings"

	"github.com/peercache/peercache/internal/node/formats/codec"
)

// MaxUnlisted is how many unlisted caches (opened or read, but not in the registry) have counters of their own. All further
// ones share one set, because an application may make cache names from what its users send.
const MaxUnlisted = codec.MaxCaches

// GetOrUnlisted returns the cache of that name. If the registry does not have it, it is not added, and the result has the
// number Unlisted. The cache keeps its counters when it is added later.
func (r *Registry) GetOrUnlisted(name string) *Namespace {
	if s := r.Get(name); s != nil {
		return s
	}
	r.unlistedMu.Lock()
	defer r.unlistedMu.Unlock()
	if s := r.unlisted[name]; s != nil {
		return s
	}
	if s := r.Get(name); s != nil { // a concurrent Add has added the cache meanwhile
		return s
	}
	s := newNamespace(strings.Clone(name), Unlisted, &r.UnlistedCalls) // clone, so that the name does not keep a large request alive
	if len(r.unlisted) < MaxUnlisted {
		s.Counts = newCounts()
		r.unlisted[s.Name] = s
		return s
	}
	if r.unlisted[""] == nil { // the empty name, which no cache has, holds the shared counters
		r.unlisted[""] = newNamespace("", Unlisted, &r.UnlistedCalls)
		r.unlisted[""].Counts = newCounts()
	}
	s.Counts = r.unlisted[""].Counts
	return s
}

// AllUnlisted returns the caches that the application has opened but that are not in the registry. An element with an empty
// name has the shared counters of those beyond MaxUnlisted.
func (r *Registry) AllUnlisted() (list []*Namespace) {
	r.unlistedMu.Lock()
	defer r.unlistedMu.Unlock()
	for name, s := range r.unlisted {
		if name == "" || s.Opened.Load() != nil {
			list = append(list, s)
		}
	}
	return list
}

// publish puts a new cache into the list, with the counters that it had while it was unlisted. The
// caller holds mu.
func (r *Registry) publish(s *Namespace) {
	r.unlistedMu.Lock()
	defer r.unlistedMu.Unlock()
	s.Counts = newCounts()
	if before := r.unlisted[s.Name]; before != nil {
		s.Counts = before.Counts
		delete(r.unlisted, s.Name)
	}
	list := append(r.All(), s) // appending in place is safe: readers of the old list stay within its length
	r.list.Store(&list)
	r.names.Store(s.Name, s)
}
