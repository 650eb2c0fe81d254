package registry

import "slices"

const (
	// ProbeCache has the keys that the dashboard's sampler writes.
	ProbeCache = "peercache-dashboard"
	// SessionEndsCache has the notices with which the session stores keep an ended session from renewing its token.
	SessionEndsCache = "peercache-session-ends"
	// LocalCodec is the Opened.Codec of a local cache.
	LocalCodec = "local"
)

// IsOwn reports whether peercache keeps a cache for itself, so that it has no values of the application.
func IsOwn(name string) bool {
	return name == ProbeCache || name == listenerCache || name == MarksCache || name == SessionEndsCache
}

// Known returns the caches in the registry, and the unlisted ones that this node's application has opened.
func (r *Registry) Known() []*Namespace { return append(r.AllUnlisted(), r.All()...) }

// IsLocal reports whether the application here has opened a local cache of this name.
func (s *Namespace) IsLocal() bool { return s.Counts.Local.Options.Load() != nil }

// HasEntries reports whether this node holds shared entries of a cache.
func (r *Registry) HasEntries(s *Namespace) bool {
	return s.Number != Unlisted && r.store.Usage(s.Number).Entries > 0
}

// NoteValue records that this node's HTTP API has written a value to the cache. Being in the registry does not show that,
// because a mere delete adds a cache too.
func (s *Namespace) NoteValue() {
	if !s.Counts.hadValue.Load() {
		s.Counts.hadValue.Store(true)
	}
}

// HadValue reports whether NoteValue was called. That does not prove a shared cache: the write may have gone to the name of
// a local cache by mistake.
func (s *Namespace) HadValue() bool { return s.Counts.hadValue.Load() }

// IsShared reports whether this node knows that a name is that of a shared cache.
func (r *Registry) IsShared(s *Namespace) bool { return s.Counts.IsShared.Load() || r.HasEntries(s) }

// NoteShared notes that another node has a shared cache of this name.
func (r *Registry) NoteShared(name string) {
	if !IsOwn(name) {
		r.othersShare.Store(true)
	}
}

// HasOnlyLocal reports whether this node has local caches, and has never heard of any other cache of the application.
// Its slots then have nothing to lose or to back up.
func (r *Registry) HasOnlyLocal() bool {
	known := slices.DeleteFunc(r.Known(), func(s *Namespace) bool { return IsOwn(s.Name) })
	mayBeShared := func(s *Namespace) bool { return !s.IsLocal() || r.HasEntries(s) }
	return len(known) > 0 && !r.othersShare.Load() && !slices.ContainsFunc(known, mayBeShared)
}
