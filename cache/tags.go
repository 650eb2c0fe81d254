package cache

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// tags remembers which tags were invalidated. An entry that has one of them, and no higher
// version than the tag, has ended.
//
// Readers take no lock. A place is filled before its tag can be seen, and a full table is
// replaced by a new one.
type tags struct {
	mu    sync.Mutex // guards writes
	table atomic.Pointer[tagTable]
}

type tagTable struct {
	// all covers the tags that were evicted from the table, and applies to every tag. It is part of
	// the table, so a reader always finds a tag's version in all or in places.
	all    atomic.Uint64
	places []tagPlace
	used   int // guarded by mu
}

type tagPlace struct{ tag, version atomic.Uint64 }

const (
	// MaxTags is how many invalidated tags a store remembers. The oldest are forgotten first.
	// That invalidates every tagged entry up to the newest forgotten version.
	MaxTags = 1 << 14
	// AllTags stands for every tag in InvalidateTag and Tags.
	AllTags = ^uint64(0)
)

// Tag is an invalidated tag: the entries that have it ended up to this version.
type Tag struct{ Hash, Version uint64 }

// place returns the place of a tag, or the empty one where it belongs.
func (t *tagTable) place(tag uint64) *tagPlace {
	for i := mix(tag); ; i++ {
		p := &t.places[i%uint64(len(t.places))]
		if x := p.tag.Load(); x == tag || x == 0 {
			return p
		}
	}
}

// of returns the version up to which entries with a tag have ended.
func (t *tagTable) of(tag uint64) uint64 {
	all := t.all.Load()
	if p := t.place(tag); p.tag.Load() == tag {
		return max(all, p.version.Load())
	}
	return all
}

// set sets the version of a tag. The caller holds mu, and a new tag has room.
func (t *tagTable) set(x Tag) {
	if x.Hash == AllTags {
		raise(&t.all, x.Version)
		return
	}
	p := t.place(x.Hash)
	if p.tag.Load() == 0 {
		t.used++
	}
	p.version.Store(x.Version)
	p.tag.Store(x.Hash)
}

// list returns all tags, beginning with AllTags.
func (t *tagTable) list() []Tag {
	var list []Tag
	if all := t.all.Load(); all > 0 {
		list = append(list, Tag{AllTags, all})
	}
	for i := range t.places {
		if p := &t.places[i]; p.tag.Load() != 0 {
			list = append(list, Tag{p.tag.Load(), p.version.Load()})
		}
	}
	return list
}

// rebuilt returns a table with these tags and room for more. If they are too many, it forgets a
// quarter of them.
func rebuilt(list []Tag) *tagTable {
	t := &tagTable{places: make([]tagPlace, max(16, 4*len(list)))}
	if len(list) >= MaxTags {
		slices.SortFunc(list, func(a, b Tag) int { return cmp.Compare(a.Version, b.Version) })
		forgotten := len(list) / 4
		t.all.Store(list[forgotten-1].Version)
		list = list[forgotten:]
	}
	for _, x := range list {
		t.set(x)
	}
	return t
}

// InvalidateTag ends all entries that have the tag, up to a version. Later calls never return these
// entries. Their memory is freed later. It reports whether it has changed anything.
func (s *Store) InvalidateTag(tag, version uint64) bool {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	t := s.tags.table.Load()
	if version <= t.of(tag) {
		return false
	}
	if full := 2*(t.used+1) > len(t.places) || t.used >= MaxTags; full && tag != AllTags && t.place(tag).tag.Load() == 0 {
		t = rebuilt(t.list())
		s.tags.table.Store(t)
	}
	t.set(Tag{tag, version})
	s.clears.Add(1)
	return true
}

// Invalidated reports whether an entry with these tags and this version has ended.
func (s *Store) Invalidated(tags []uint64, version uint64) bool {
	for _, tag := range tags {
		if s.TagVersion(tag) >= version {
			return true
		}
	}
	return false
}

// TagVersion returns the version up to which entries with a tag have ended.
func (s *Store) TagVersion(tag uint64) uint64 { return s.tags.table.Load().of(tag) }

// Tags returns the invalidated tags that the store still remembers.
func (s *Store) Tags() []Tag {
	s.tags.mu.Lock()
	defer s.tags.mu.Unlock()
	return s.tags.table.Load().list()
}
