//go:build long

package cache

import (
	"bytes"
	"cmp"
	"slices"
	"time"
)

// model does what a store with one shard does, as simply as possible: all entries are in
// one list. Only the order of eviction is the real one, which has tests of its own.
type model struct {
	entries       []*modelEntry
	tombstones    []modelTombstone
	maxTombstones int
	orders        [kindCount]order
	share         int64
	now           time.Duration
	generations   map[uint32]uint64
	everywhere    map[uint32]uint64 // generations that all members have reached
	floors        map[int]uint64
	keepDeletions bool
	evicting      Kinds
	decodings     int // how many entries have got a decoded form
	stats         [kindCount]KindStats
}

type modelTombstone struct {
	hash        uint64
	kind        Kind
	version     uint64
	end         time.Duration
	raisesFloor bool
	cache       uint32
}

type modelEntry struct {
	ref     Ref
	e       Entry
	decoded any
	since   int     // the number of its decoded form
	form    int64   // what that form takes
	record  *record // its record in the order
}

func (m *modelEntry) cost() int64 {
	c := int64(Overhead + len(m.ref.Key) + len(m.e.Value))
	if m.decoded != nil {
		c += m.form
	}
	return c
}

func (m *model) bytes(kinds Kinds) (sum int64) {
	for _, x := range m.entries {
		if kinds.has(x.e.Kind) {
			sum += x.cost()
		}
	}
	for _, g := range m.tombstones {
		if kinds.has(g.kind) {
			sum += tombstoneBytes
		}
	}
	return sum
}

// tombstone returns the live tombstone of a hash, or nil. If it has ended, all ended ones
// of its slot and kind go.
func (m *model) tombstone(kind Kind, hash uint64) *modelTombstone {
	for i := range m.tombstones {
		if g := &m.tombstones[i]; g.hash == hash && g.kind == kind {
			if m.now < g.end {
				return g
			}
			m.expireTombstones(int(hash%Slots), 1<<kind)
			return nil
		}
	}
	return nil
}

func (m *model) deleted(kind Kind, hash, version uint64) bool {
	g := m.tombstone(kind, hash)
	return g != nil && g.version >= version
}

func (m *model) expireTombstones(slot int, kinds Kinds) {
	m.tombstones = slices.DeleteFunc(m.tombstones, func(g modelTombstone) bool {
		over := int(g.hash%Slots) == slot && kinds.has(g.kind) && m.now >= g.end
		if over {
			m.forgetDeletion(slot, g.kind, g.version, g.raisesFloor)
		}
		return over
	})
}

func (m *model) forgetDeletion(slot int, kind Kind, version uint64, raisesFloor bool) {
	if kind == Owned && (raisesFloor || m.keepDeletions) {
		m.floors[slot] = max(m.floors[slot], version)
	}
}

func (m *model) setTombstone(g modelTombstone) {
	if old := m.tombstone(g.kind, g.hash); old != nil {
		g.raisesFloor = g.raisesFloor || old.raisesFloor
		*old = g
		return
	}
	var same []modelTombstone
	for _, x := range m.tombstones {
		if x.kind == g.kind && x.hash%Slots == g.hash%Slots && x.cache == g.cache {
			same = append(same, x)
		}
	}
	if len(same) >= m.maxTombstones {
		oldest := slices.MinFunc(append(same, g), func(a, b modelTombstone) int {
			return cmp.Or(cmp.Compare(a.version, b.version), cmp.Compare(a.hash, b.hash))
		})
		m.forgetDeletion(int(g.hash%Slots), g.kind, oldest.version, true)
		if oldest == g {
			return
		}
		m.tombstones = slices.DeleteFunc(m.tombstones, func(x modelTombstone) bool { return x == oldest })
	}
	m.makeRoom(tombstoneBytes, g.kind, nil)
	m.tombstones = append(m.tombstones, g)
}

func (m *model) absorb(kind Kind, hash, version uint64, raisesFloor bool) bool {
	covered := m.deleted(kind, hash, version)
	if covered && raisesFloor {
		m.tombstone(kind, hash).raisesFloor = true
	}
	return covered
}

func (m *model) delete(hash uint64, cacheNumber uint32, e *Entry) (Result, bool) {
	if m.absorb(e.Kind, hash, e.Version, e.RaisesFloor) {
		return Older, true
	}
	if e.Kind != Owned && m.reserved(e.Kind)+tombstoneBytes > m.share {
		return 0, false
	}
	m.removeUpTo(hash, e.Kind, e.Version)
	if e.Expires != 0 && m.now >= e.Expires {
		m.forgetDeletion(int(hash%Slots), e.Kind, e.Version, e.RaisesFloor)
		return Older, true
	}
	m.setTombstone(modelTombstone{hash, e.Kind, e.Version, (e.Expires + tombstoneStep - 1) / tombstoneStep * tombstoneStep, e.RaisesFloor, cacheNumber})
	return Stored, true
}

func (m *model) removeUpTo(hash uint64, kind Kind, version uint64) {
	for _, x := range m.of(kind) {
		if x.ref.Hash == hash && x.e.Version <= version {
			m.remove(x)
		}
	}
}

func (m *model) reserved(forKind Kind) int64 {
	sum := m.bytes(OwnedOnly) - m.formBytes(OwnedOnly)
	if forKind == Near && m.evicting != 0 {
		sum += min(m.formBytes(OwnedOnly), m.share/decodedShare)
	}
	for _, g := range m.tombstones {
		if g.kind != Owned {
			sum += tombstoneBytes
		}
	}
	return sum
}

func (m *model) find(ref Ref, kind Kind) *modelEntry {
	for _, x := range m.entries {
		if x.ref == ref && x.e.Kind == kind {
			return x
		}
	}
	return nil
}

func (m *model) remove(x *modelEntry) {
	m.entries = slices.DeleteFunc(m.entries, func(y *modelEntry) bool { return x == y })
	m.orders[x.e.Kind].remove(x.record)
}

func (m *model) ended(ref Ref, e *Entry) end {
	switch {
	case e.Generation < m.generations[ref.Cache]:
		return cleared
	case e.Expires != 0 && m.now >= e.Expires, e.Kind == Near && m.now >= e.LeaseEnd:
		return expired
	}
	return live
}

// removeEnded removes x if it has ended, and reports whether it has.
func (m *model) removeEnded(x *modelEntry) bool {
	switch m.ended(x.ref, &x.e) {
	case live:
		return false
	case expired:
		m.stats[x.e.Kind].Expirations++
		if slot := int(x.ref.Hash % Slots); x.e.Kind == Owned && x.e.RaisesFloor {
			m.floors[slot] = max(m.floors[slot], x.e.Version)
		}
		m.remove(x)
	case cleared:
		m.stats[x.e.Kind].Cleared++
		m.remove(x)
		if m.olderElsewhere(x) && !m.deleted(Owned, x.ref.Hash, x.e.Version) {
			m.setTombstone(modelTombstone{x.ref.Hash, Owned, x.e.Version, (m.now + clearedFor + tombstoneStep - 1) / tombstoneStep * tombstoneStep, false, x.ref.Cache})
		}
	}
	return true
}

func (m *model) olderElsewhere(x *modelEntry) bool {
	return x.e.Kind == Owned && (m.keepDeletions || x.e.Generation >= m.everywhere[x.ref.Cache])
}

// forms returns the entries with a decoded form, the oldest form first.
func (m *model) forms() []*modelEntry {
	list := slices.DeleteFunc(slices.Clone(m.entries), func(x *modelEntry) bool { return x.decoded == nil })
	slices.SortFunc(list, func(a, b *modelEntry) int { return a.since - b.since })
	return list
}

func (m *model) formBytes(kinds Kinds) (sum int64) {
	for _, x := range m.entries {
		if x.decoded != nil && kinds.has(x.e.Kind) {
			sum += x.form
		}
	}
	return sum
}

func (m *model) dropForms(bytes, keep int64) {
	for _, x := range m.forms() {
		if m.bytes(AllKinds)+bytes <= m.share || m.formBytes(AllKinds) <= keep {
			return
		}
		x.decoded = nil
	}
}

func (m *model) makeRoom(bytes int64, forKind Kind, keep *modelEntry) {
	for _, kind := range kindsToEvict {
		if kind == Owned && forKind != Owned || kind != Owned && len(m.of(kind)) == 0 {
			continue
		}
		var kept int64
		if forms := m.forms(); len(forms) > 0 && m.evicting.has(kind) {
			kept = max(m.share/decodedShare, forms[len(forms)-1].form)
		}
		m.dropForms(bytes, kept)
		m.evictKind(bytes, kind, keep)
	}
	m.dropForms(bytes, 0)
}

func (m *model) evictKind(bytes int64, kind Kind, keep *modelEntry) {
	for m.bytes(AllKinds)+bytes > m.share {
		x := m.victim(kind, keep)
		if x == nil {
			return
		}
		if kind == Near || m.ended(x.ref, &x.e) == live {
			for _, k := range kindsToEvict[:slices.Index(kindsToEvict[:], kind)+1] {
				m.evicting |= 1 << k
			}
		}
		m.evict(x)
	}
}

func (m *model) victim(kind Kind, keep *modelEntry) *modelEntry {
	for chances := maxSecondChances; ; chances-- {
		var kept *record
		if keep != nil {
			kept = keep.record
		}
		r := m.orders[kind].next(kept)
		i := slices.IndexFunc(m.entries, func(x *modelEntry) bool { return x.record == r })
		switch {
		case r == nil:
			return nil
		case !r.touched() || chances == 0 || m.ended(m.entries[i].ref, &m.entries[i].e) != live:
			return m.entries[i]
		}
		m.orders[kind].promote(r)
	}
}

func (m *model) of(kind Kind) (list []*modelEntry) {
	for _, x := range m.entries {
		if x.e.Kind == kind {
			list = append(list, x)
		}
	}
	return list
}

func (m *model) evict(x *modelEntry) {
	if (m.ended(x.ref, &x.e) != cleared || !m.olderElsewhere(x)) && m.removeEnded(x) {
		return
	}
	if x.e.Kind == Owned {
		slot := int(x.ref.Hash % Slots)
		m.floors[slot] = max(m.floors[slot], x.e.Version)
	}
	if !x.e.Tombstone {
		m.orders[x.e.Kind].evicted(x.record, 0)
	}
	m.stats[x.e.Kind].Evictions++
	m.remove(x)
}

func (m *model) add(x *modelEntry) {
	var lowest *modelEntry
	n := 0
	for _, y := range m.of(x.e.Kind) {
		if y.ref.Hash == x.ref.Hash {
			if n++; lowest == nil || y.e.Version < lowest.e.Version {
				lowest = y
			}
		}
	}
	if n >= maxSameHash {
		m.evict(lowest)
	}
	m.entries = append(m.entries, x)
	m.orders[x.e.Kind].add(x.record)
}

func (m *model) put(ref Ref, e Entry) (Result, bool) {
	if e.Tombstone {
		e.Value = nil
	}
	if e.Kind != Near {
		e.LeaseEnd = 0
	}
	if e.deletion() {
		return m.delete(ref.Hash, ref.Cache, &e)
	}
	old := m.find(ref, e.Kind)
	if old != nil && e.Kind == Near && m.renewLease(old, &e) {
		return Stored, true
	}
	if old != nil && m.removeEnded(old) {
		old = nil
	}
	if old != nil && old.e.Version >= e.Version || m.deleted(e.Kind, ref.Hash, e.Version) {
		return Older, true
	}
	x := &modelEntry{ref: ref, e: e, record: newRecord(&ref, &e)}
	switch end := m.ended(ref, &e); {
	case end == expired:
		if old != nil {
			m.remove(old)
		}
		if slot := int(ref.Hash % Slots); e.Kind == Owned && e.RaisesFloor {
			m.floors[slot] = max(m.floors[slot], e.Version)
		}
		return Older, true
	case end != live:
		return Older, true
	}
	if e.Kind != Owned && m.reserved(e.Kind)+x.cost() > m.share {
		return 0, false
	}
	if old != nil {
		old.decoded = nil
		m.makeRoom(x.cost()-old.cost(), e.Kind, old)
		m.orders[e.Kind].replace(old.record, x.record)
		*old = *x
		return Stored, true
	}
	m.makeRoom(x.cost(), e.Kind, nil)
	m.add(x)
	return Stored, true
}

func (m *model) renewLease(old *modelEntry, e *Entry) bool {
	x := old.e
	x.LeaseEnd = max(x.LeaseEnd, e.LeaseEnd)
	if x.Version != e.Version || x.Generation != e.Generation || x.Tombstone || e.Tombstone || !bytes.Equal(x.Value, e.Value) || m.ended(old.ref, &x) != live {
		return false
	}
	old.e = x
	m.orders[Near].refresh(old.record)
	return true
}

func (m *model) setDecoded(ref Ref, version uint64, v any, size int64) {
	for _, kind := range []Kind{Owned, Near} {
		x := m.find(ref, kind)
		if x == nil || m.removeEnded(x) || x.e.Version != version || x.e.Tombstone {
			continue
		}
		x.decoded = nil
		more := max(size, formOverhead)
		if m.bytes(AllKinds)+more > m.share && x.cost()+more <= m.share/2 {
			m.roomForForm(x, more)
		}
		if m.bytes(AllKinds)+more <= m.share {
			m.decodings++
			x.decoded, x.since, x.form = v, m.decodings, more
		}
	}
}

func (m *model) roomForForm(x *modelEntry, more int64) {
	if m.evicting != 0 {
		if x.e.Kind == Near && m.reserved(Near)+x.cost()+more > m.share {
			return
		}
		m.dropForms(more, m.share/decodedShare-more)
		m.orders[x.e.Kind].refresh(x.record)
		for _, kind := range kindsToEvict {
			if m.evicting.has(kind) && (kind != Owned || x.e.Kind == Owned) {
				m.evictKind(more, kind, x)
			}
		}
	}
	if m.bytes(AllKinds)-m.formBytes(AllKinds)+more <= m.share {
		m.dropForms(more, 0)
	}
}

// slot returns the live entries of a slot, and removes those that have ended.
func (m *model) slot(slot int, kinds Kinds) (list []*modelEntry) {
	m.expireTombstones(slot, AllKinds)
	for _, x := range slices.Clone(m.entries) {
		if int(x.ref.Hash%Slots) == slot && !m.removeEnded(x) && kinds.has(x.e.Kind) {
			list = append(list, x)
		}
	}
	return list
}

// expire removes the ended entries of a slot, in the order in which the store does. That matters
// when they leave more tombstones than there is room for.
func (m *model) expire(s *Store, slot int) {
	m.expireTombstones(slot, AllKinds)
	sh, _ := s.lockSlot(slot)
	defer sh.mu.Unlock()
	for kind := range Kind(kindCount) {
		sh.each(slot, kind, func(r *record) { m.removeEnded(m.find(r.ref(), kind)) })
	}
}

// dropColdForms takes from the store which records are cold. That changes nothing but their forms.
func (m *model) dropColdForms(s *Store) {
	for _, x := range m.entries {
		if x.decoded != nil && isCold(s, x.e.Kind, x.ref) {
			x.decoded = nil
		}
	}
}

// promote makes staged entries owned, in the order in which the store lists them.
func (m *model) promote(slot int, order []Item) {
	m.slot(slot, OwnedOnly) // removes the ended entries
	for _, it := range order {
		if it.Entry.deletion() {
			moved := *m.tombstone(Staged, it.Ref.Hash)
			m.tombstones = slices.DeleteFunc(m.tombstones, func(x modelTombstone) bool { return x == moved })
			moved.kind = Owned
			if !m.absorb(Owned, moved.hash, moved.version, moved.raisesFloor) {
				m.removeUpTo(moved.hash, Owned, moved.version)
				m.setTombstone(moved)
			}
		}
	}
	for _, it := range order {
		if it.Entry.deletion() {
			continue
		}
		x := m.find(it.Ref, Staged)
		m.remove(x)
		own := m.find(x.ref, Owned)
		if own != nil && own.e.Version >= x.e.Version || m.deleted(Owned, x.ref.Hash, x.e.Version) {
			continue
		}
		x.e.Kind = Owned
		if own != nil {
			m.orders[Owned].replace(own.record, x.record)
			*own = *x
			continue
		}
		m.add(x)
	}
}

// tick is how exact times are in the model: tombstones are less so.
const tick = tombstoneStep / 50

func (g *modelTombstone) entry() Entry {
	return Entry{Kind: g.kind, Tombstone: true, RaisesFloor: g.raisesFloor, Version: g.version, Expires: g.end}
}

func (m *model) get(ref Ref, kind Kind) *modelEntry {
	x := m.find(ref, kind)
	if x == nil {
		return nil
	}
	if kind == Near && m.ended(x.ref, &x.e) != live || m.removeEnded(x) || x.e.Tombstone {
		return nil
	}
	x.record.touch()
	return x
}
