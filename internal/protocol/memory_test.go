//go:build long

package protocol

import (
	"time"

	"github.com/peercache/peercache/cache"
)

// The search needs one slot with one key, ref.
var ref = cache.Ref{Hash: 1, Cache: 1, Key: "k"}

// values[w] is the value that write w writes.
var values = func() (v [8][]byte) {
	for w := range v {
		v[w] = []byte{byte(w)}
	}
	return v
}()

// memory is a Memory for one key that behaves like cache.Store. Only the search expires and
// evicts its entry.
//
// An entry that a clear has removed stays until a call comes across it. Then an owned entry
// becomes a tombstone, or nothing if all members have cleared and none is missing. Sweeps
// says that other entries do not stay.
type memory struct {
	entries    [3]cache.Entry // by kind
	has        [3]bool
	floor      uint64 // of the key's cache
	otherFloor uint64 // of otherCache
	tag        uint64 // the version of the tag (tags_test.go)
	// forgotten has the floors that were reset. With tracks it also has the removed entries.
	forgotten uint64
	// These matter only if the search has writes that depend on reads, or keeps deletions.
	tracks    bool
	deletions uint64
	deleted   [3]uint64 // by kind: the version of a deletion that a value has replaced

	// replacesInPlace says that a value which replaces an entry does not raise forgotten. So it is in cache.Store.
	replacesInPlace bool

	gens   *generations
	sweeps bool
	misses bool // as after cache.Store.Remember; it follows from the node's place in its tables

	evictions  uint64 // only whether it has changed matters
	cramped    bool   // staged entries do not fit
	endsMisses bool   // a miss without time left is not stored. Otherwise it stays until the search expires it

	nearPuts int // near copies kept so far
}

// live reports whether there is an entry that no clear has removed.
func (m *memory) live(kind cache.Kind) bool {
	return m.has[kind] && !m.dead(&m.entries[kind])
}

func (m *memory) dead(e *cache.Entry) bool {
	return (e.Generation < m.gens.now.Count || m.InvalidatedIn(0, e.Tags, e.Version)) && (!e.Tombstone || e.Negative)
}

// remembers reports whether a clear has removed an owned entry that no call has come
// across.
func (m *memory) remembers() bool {
	return m.has[cache.Owned] && m.dead(&m.entries[cache.Owned])
}

// bury removes an entry that a call has come across and a clear has removed.
func (m *memory) bury(kind cache.Kind) {
	e := &m.entries[kind]
	switch {
	case m.live(kind):
	case m.has[kind] && kind == cache.Owned:
		*e = cache.Entry{Kind: cache.Owned, Tombstone: true, Version: e.Version, Generation: m.gens.now.Count, RaisesFloor: m.deleted[kind] != 0}
		m.deleted[kind] = 0
	default:
		m.remove(1 << kind)
	}
}

func (m *memory) Peek(_ cache.Ref, kind cache.Kind) (cache.Entry, bool) {
	m.bury(kind)
	return m.entries[kind], m.has[kind]
}

func (m *memory) PeekWithoutValue(ref cache.Ref, kind cache.Kind) (cache.Entry, bool) {
	e, ok := m.Peek(ref, kind)
	e.Value = nil
	return e, ok
}

func (m *memory) AppendWithoutValues(dst []cache.Item, slot int, kinds cache.Kinds) []cache.Item {
	for _, it := range m.AppendSlot(nil, slot, kinds) {
		it.Entry.Value = nil
		dst = append(dst, it)
	}
	return dst
}

func (m *memory) Put(_ cache.Ref, e cache.Entry) (cache.Result, error) {
	if m.cramped && e.Kind == cache.Staged {
		return 0, cache.ErrFull
	}
	m.bury(e.Kind)
	old, deletion := &m.entries[e.Kind], e.Tombstone && !e.Negative
	if m.has[e.Kind] && old.Version >= e.Version {
		switch {
		case !m.tracks || !deletion || !e.RaisesFloor:
		case old.Tombstone && !old.Negative:
			old.RaisesFloor = true
		default:
			m.deleted[e.Kind] = max(m.deleted[e.Kind], e.Version)
		}
		return cache.Older, nil
	}
	if m.dead(&e) || m.endsMisses && e.Negative && !isRemembered(e.Expires-now) {
		return cache.Older, nil
	}
	deleted := m.deleted[e.Kind]
	if m.has[e.Kind] && old.Tombstone && !old.Negative && old.RaisesFloor {
		deleted = old.Version
	}
	if m.tracks && deletion {
		e.RaisesFloor = e.RaisesFloor || deleted != 0
	}
	forgotten := m.forgotten
	m.remove(1 << e.Kind)
	if m.replacesInPlace && !deletion {
		m.forgotten = forgotten
	}
	m.entries[e.Kind], m.has[e.Kind] = e, true
	if m.tracks && !deletion {
		m.deleted[e.Kind] = deleted
	}
	if e.Kind == cache.Near {
		m.nearPuts++
	}
	return cache.Stored, nil
}

func (m *memory) Drop(r cache.Ref, kinds cache.Kinds) bool {
	dropped := false
	for k := range m.has {
		deletion := m.has[k] && m.entries[k].Tombstone && !m.entries[k].Negative
		switch {
		case kinds>>k&1 == 0:
		case r.Key == "": // a staged tombstone
			dropped = m.deleted[k] != 0 || deletion
			if m.deleted[k] = 0; deletion {
				m.remove(1 << k)
			}
		case !deletion:
			deleted := m.deleted[k]
			dropped = m.remove(1<<k) || dropped
			m.leaveTombstone(cache.Kind(k), deleted)
		}
	}
	return dropped
}

// leaveTombstone is called when there is no entry of that kind.
func (m *memory) leaveTombstone(kind cache.Kind, version uint64) {
	if version != 0 {
		_, _ = m.Put(ref, cache.Entry{Kind: kind, Tombstone: true, RaisesFloor: true, Version: version, Generation: m.gens.now.Count})
	}
}

// remove removes everything of these kinds.
func (m *memory) remove(kinds cache.Kinds) bool {
	removed := false
	for k := range m.has {
		if kinds>>k&1 == 0 {
			continue
		}
		if m.has[k] && k == int(cache.Owned) && m.tracks {
			m.forgotten = max(m.forgotten, m.entries[k].Version)
		}
		removed = removed || m.has[k]
		m.has[k], m.entries[k], m.deleted[k] = false, cache.Entry{}, 0
	}
	return removed
}

func (m *memory) AppendSlot(dst []cache.Item, _ int, kinds cache.Kinds) []cache.Item {
	m.settle(kinds)
	for k := range m.has {
		if kinds>>k&1 == 1 && m.live(cache.Kind(k)) {
			dst = append(dst, cache.Item{Ref: ref, Entry: m.entries[k]})
		}
		if kinds>>k&1 == 1 && m.deleted[k] != 0 {
			dst = append(dst, cache.Item{Ref: ref, Entry: cache.Entry{Kind: cache.Kind(k), Tombstone: true, RaisesFloor: true, Version: m.deleted[k]}})
		}
	}
	return dst
}

// settle does that for owned entries, if kinds has them.
func (m *memory) settle(kinds cache.Kinds) {
	if kinds&cache.OwnedOnly != 0 {
		m.bury(cache.Owned)
	}
}

func (m *memory) Digest(_ int, kinds cache.Kinds) cache.Digest {
	m.settle(kinds)
	d := cache.Digest{}
	for k := range m.has {
		if kinds>>k&1 == 1 && m.has[k] {
			d.Count++
			d.Sum += 2 * m.entries[k].Version
			if m.entries[k].Tombstone {
				d.Sum++
			}
		}
		if kinds>>k&1 == 1 && m.deleted[k] != 0 {
			d.Count++
			d.Sum += m.deleted[k] << 32
		}
	}
	return d
}

// digestOf returns the digest of one value with that version.
func digestOf(version uint64) cache.Digest { return cache.Digest{Count: 1, Sum: 2 * version} }

func (m *memory) Promote(int) {
	if !m.has[cache.Staged] {
		return
	}
	e, deleted := m.entries[cache.Staged], m.deleted[cache.Staged]
	e.Kind = cache.Owned
	m.remove(cache.StagedOnly)
	_, _ = m.Put(ref, e)
	m.deleted[cache.Owned] = max(m.deleted[cache.Owned], deleted)
}

// Deletions is as in cache.Store.
func (m *memory) Deletions(_ cache.Ref, tags []uint64, lost uint64) cache.Deletions {
	m.bury(cache.Owned)
	e, d := &m.entries[cache.Owned], cache.Deletions{Known: m.deleted[cache.Owned]}
	if e.Tombstone && !e.Negative && e.RaisesFloor {
		d.Known = e.Version
	}
	if len(tags) > 0 {
		d.Known = max(d.Known, m.tag)
	}
	if !m.has[cache.Owned] || e.Tombstone || e.AfterDelete {
		d.Possible = max(m.deletions, lost)
	}
	return d
}

func (m *memory) ForgottenDeletions(int) []cache.Watermark { return watermarks(m.deletions) }

func watermarks(version uint64) []cache.Watermark {
	if version == 0 {
		return nil
	}
	return []cache.Watermark{{Cache: ref.Cache, Version: version}}
}

func (m *memory) RaiseWatermarks(_ int, list []cache.Watermark) {
	for _, w := range list {
		m.deletions = max(m.deletions, w.Version)
	}
}

// crowdOut forgets the tombstone under a value, as the deletions of other keys do.
func (m *memory) crowdOut() {
	m.RaiseFloor(0, m.deleted[cache.Owned])
	m.deletions, m.deleted[cache.Owned] = max(m.deletions, m.deleted[cache.Owned]), 0
}

func (m *memory) Forgotten(int) uint64                 { return max(m.forgotten, m.floor, m.otherFloor) }
func (m *memory) DropSlot(_ int, kinds cache.Kinds)    { m.remove(kinds) }
func (m *memory) CountMissing(cache.Ref, cache.Entry)  {}
func (m *memory) CountEviction(cache.Ref, cache.Entry) {}
func (m *memory) NoteEvicted(cache.Ref, cache.Entry)   {}
func (m *memory) LostToEviction(cache.Ref) bool        { return false }
func (m *memory) ResetMissing(int)                     {}
func (m *memory) Gaps(int) uint64                      { return 0 }
func (m *memory) Evictions(int) uint64                 { return m.evictions }
func (m *memory) RaiseFloor(_ int, version uint64)     { m.floor = max(m.floor, version) }

// otherCache has no entry in the search. It only evicts.
const otherCache = 2

func (m *memory) Floors(int) cache.Floors {
	floors := cache.Floors{Rest: m.floor}
	if m.otherFloor > m.floor {
		floors.Caches = []cache.Watermark{{Cache: otherCache, Version: m.otherFloor}}
	}
	return floors
}

func (m *memory) RaiseFloors(_ int, to cache.Floors) {
	m.floor = max(m.floor, to.Of(ref.Cache))
	m.otherFloor = max(m.otherFloor, to.Of(otherCache))
}

func floorOf(version uint64) cache.Floors { return cache.Floors{Rest: version} }

func (m *memory) ResetFloor(int) uint64 {
	floor := max(m.floor, m.otherFloor)
	m.forgotten = max(m.forgotten, floor)
	m.floor, m.otherFloor = 0, 0
	return floor
}

// miss says that a member may come back that has not heard of clears.
func (m *memory) miss() { m.misses = true }

// evict drops the owned entry and raises the floor.
func (m *memory) evict() {
	m.bury(cache.Owned)
	e, deleted := m.entries[cache.Owned], m.deleted[cache.Owned]
	if m.has[cache.Owned] {
		m.RaiseFloor(0, e.Version)
		m.evictions++
	}
	m.remove(cache.OwnedOnly)
	m.leaveTombstone(cache.Owned, deleted)
	if m.tracks && e.Tombstone && !e.Negative && e.RaisesFloor {
		m.deletions = max(m.deletions, e.Version)
	}
}

// generations is a Generations with one cache.
type generations struct {
	now   Generation
	self  Member
	mem   *memory
	clock *logical
}

func (g *generations) Of(uint32) Generation { return g.now }

func (g *generations) Latest(s Scope) Generation {
	if s.Tag != 0 {
		return g.latestTag()
	}
	latest := g.now
	for kind, has := range g.mem.has {
		if has {
			latest.Count = max(latest.Count, g.mem.entries[kind].Generation)
		}
	}
	return latest
}

func (g *generations) Merge(s Scope, x Generation) Generation {
	if s.Tag != 0 {
		return g.mergeTag(x.Count)
	}
	return g.set(g.now.Merge(x))
}

func (g *generations) Raise(s Scope, above Generation) Generation {
	if s.Tag != 0 {
		return g.raiseTag(above)
	}
	return g.set(Generation{Count: max(g.now.Count, above.Count) + 1, Raiser: g.self})
}

func (g *generations) set(x Generation) Generation {
	g.now = x
	for _, kind := range []cache.Kind{cache.Near, cache.Staged} {
		if g.mem.sweeps {
			g.mem.bury(kind)
		}
	}
	return x
}

func (g *generations) Forget(s Scope, x Generation) bool {
	if s.Tag != 0 {
		return false
	}
	if g.forgets(x) {
		deleted := g.mem.deleted[cache.Owned]
		g.mem.remove(cache.OwnedOnly)
		g.mem.leaveTombstone(cache.Owned, deleted)
	}
	return !g.mem.misses
}

// forgets reports whether there is anything to forget: an owned entry that this clear has
// removed and no call has come across. No older entry arrives any more.
func (g *generations) forgets(x Generation) bool {
	e := &g.mem.entries[cache.Owned]
	return !g.mem.misses && g.mem.remembers() && e.Generation < x.Count && len(e.Tags) == 0
}

func (g *generations) Digest() uint64 { return g.mem.tag<<32 | g.now.Count<<8 | uint64(g.now.Raiser) }

func (g *generations) List() []ScopeGeneration {
	if g.now.Count == 0 {
		return nil
	}
	return []ScopeGeneration{{Scope: Scope{Cache: ref.Cache}, Generation: g.now}}
}

// logical is a Clock that only counts, because wall clocks may be wrong. If self is not 0,
// no two nodes make the same version. Told is the highest version that others have
// announced, and made is the version of this step.
//
// Only a scenario with Touches needs a step between its versions.
type logical struct{ last, self, told, made, step uint64 }

func (c *logical) Next(floor uint64) (uint64, bool) {
	step := max(c.step, 1)
	c.last = max(c.last, floor)/step*step + step
	for c.self != 0 && c.last/step%4 != c.self%4 {
		c.last += step
	}
	c.made = c.last
	return c.last, true
}
func (c *logical) Now() uint64            { return c.last }
func (c *logical) Observe(version uint64) { c.last = max(c.last, version) }

func (c *logical) Present() uint64 { return c.last }

func (c *logical) Later(version uint64, d time.Duration) uint64 {
	return version + uint64(d/time.Millisecond)
}

// Age says that every version is older than sets are refused after a clear, and newer than they
// are after a delete (kept).
func (c *logical) Age(version uint64) time.Duration {
	if version == 0 {
		return never
	}
	return clearedFor
}
