package registry

import "slices"

const (
	// ProbeCache has the keys that the dashboard's sampler writes.
	ProbeCache = "peercache-dashboard"
	// NoCodec is the Opened.Codec of a cache of plain bytes or strings.
	NoCodec = "none"
)

// IsOwn reports whether peercache keeps a cache for itself, so that it has no values of the application.
func IsOwn(name string) bool {
	return name == ProbeCache || name == listenerCache || name == MarksCache
}

// Known returns the caches that are listed, or that the application here has opened.
func (r *Registry) Known() []*Namespace { return append(r.AllUnlisted(), r.All()...) }

// IsLocal reports whether the application here has opened a local cache of this name.
func (s *Namespace) IsLocal() bool { return s.Counts.Local.Options.Load() != nil }

// HasEntries reports whether this node holds shared entries of a cache.
func (r *Registry) HasEntries(s *Namespace) bool {
	return s.Number != Unlisted && r.store.Usage(s.Number).Entries > 0
}

// IsShared reports whether this node knows that a name is that of a shared cache. To be open without a codec
// or a loader is no proof, because tools and the HTTP API open every name like that.
func (r *Registry) IsShared(s *Namespace) bool {
	opened := s.Opened.Load()
	isOfApplication := opened != nil && !opened.Local && (opened.Codec != NoCodec || s.Counts.HasLoader.Load())
	return isOfApplication || r.HasEntries(s)
}

// HasOnlyLocal reports whether this node has local caches, and has never heard of any other cache of the application.
// Its slots then have nothing to lose or to back up.
func (r *Registry) HasOnlyLocal() bool {
	known := slices.DeleteFunc(r.Known(), func(s *Namespace) bool { return IsOwn(s.Name) })
	mayBeShared := func(s *Namespace) bool { return !s.IsLocal() || r.HasEntries(s) }
	return len(known) > 0 && !slices.ContainsFunc(known, mayBeShared)
}
