package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// Copies with different terms come from owners that did not know each other, for example
// from the two sides of a split. If one of them lacks an entry, the entry may have been
// deleted there, and the tombstone may be forgotten. The copy's floor helps: all that it
// has forgotten has a version of at most the floor. So an entry stays if every term either
// has it in the same version or has a lower floor. freed.go says which floors count.
//
// Each cache has its own floor. Otherwise the pages that a full node evicts would cost it its sessions.

// newestEntry is the newest entry of a key in any copy, and the copies that have it. Keys
// are told apart by hash, because a deletion has only that.
type newestEntry struct {
	version   uint64
	tombstone bool
	cache     uint32
	copies    uint64 // the bits of their grants
}

// noteEntry records that a giver's copy has an entry. If a value and a tombstone have the
// same version, the tombstone counts: it has replaced the value.
func (t *take) noteEntry(g *grant, ref cache.Ref, version uint64, tombstone bool) {
	x := t.newestEntries[ref.Hash]
	switch {
	case version > x.version || version == x.version && tombstone && !x.tombstone:
		x = newestEntry{version, tombstone, ref.Cache, g.bit}
	case version == x.version && tombstone == x.tombstone:
		x.copies |= g.bit
	}
	t.newestEntries[ref.Hash] = x
}

// tally counts the entries of a piece, and reports whether the whole copy has fewer than its grant.
// The floor need not show such a loss: another key may have raised it higher before.
//
// Pieces come in the order of the hashes, and entries with the same hash share a piece. A fetch that
// fails starts again. The count would miss a loss if the copy gained another entry meanwhile.
func (g *grant) tally(p *Piece) (fewer bool) {
	first, counted := g.fetched == 0, g.highest
	for i := range p.Items {
		if hash := p.Items[i].Ref.Hash; first || hash > counted {
			g.fetched++
			g.highest = max(g.highest, hash)
		}
	}
	return p.Last && g.fetched < uint64(g.Have.Count)
}

// dropDoubted drops the entries that another lineage may have deleted. It also drops an
// entry if a newer one of its key was evicted during the merge.
// A tombstone replaces it, and keeps out older entries of a third copy.
func (s *taker) dropDoubted(now time.Duration) {
	t, mem := s.take, s.shared.Memory
	if len(t.newestEntries) > 0 {
		for _, it := range mem.AppendWithoutValues(nil, s.num, cache.OwnedOnly) {
			x, e := t.newestEntries[it.Ref.Hash], &it.Entry
			if e.Tombstone && !e.Negative {
				continue
			}
			overtaken := e.Version < x.version || e.Tombstone != x.tombstone
			if overtaken || slices.ContainsFunc(t.grants, func(g grant) bool { return t.doubts(&g, it.Ref.Cache, &x) }) {
				mem.Drop(it.Ref, cache.OwnedOnly)
				s.history.leaveTombstone(it.Ref, x.version, now)
			}
		}
	}
	for _, x := range t.newestEntries { // these include the values that were not admitted
		if !x.tombstone && slices.ContainsFunc(t.grants, func(g grant) bool { return t.doubts(&g, x.cache, &x) }) {
			s.shared.Doubted(1)
		}
	}
	t.newestEntries = nil
	for i := range t.grants {
		mem.RaiseFloors(s.num, t.grants[i].Floor)
	}
}

// admits reports whether a fetched entry may enter this node's copy. The caller has noted the entry.
//
// If a new table interrupts the merge, dropDoubted does not run, and the copy keeps its term. The
// next take then treats each of its entries as proof that this term did not delete the key. So an
// entry stays out if it is overtaken, or if a copy of this term doubts it. The doubt ends only when
// a copy of this term sends the same entry, and that one is admitted.
func (s *taker) admits(it *Item) bool {
	t := s.take
	own, x := t.giver(s.shared.Self), t.newestEntries[it.Ref.Hash]
	if own == nil {
		return true // an interruption drops the whole copy
	}
	if s.mayHaveEnded(it) {
		return false
	}
	return it.Version == x.version && it.Tombstone == x.tombstone &&
		!slices.ContainsFunc(t.grants, func(g grant) bool { return g.Term == own.Term && t.doubts(&g, it.Ref.Cache, &x) })
}

// doubts reports whether g's copy may have forgotten something newer than x, which is an entry of that cache.
//
// Another copy of g's term can vouch for x. If g has lost an entry since its grant, that may have been a write which
// the backups lack, so only the owner's copy can.
func (t *take) doubts(g *grant, cacheNumber uint32, x *newestEntry) bool {
	lacks := x.copies&g.bit == 0
	vouches := func(h grant) bool { return h.Term == g.Term && x.copies&h.bit != 0 && (!g.shrunk || h.ofOwner) }
	return lacks && x.version <= t.floorAgainst(g, cacheNumber, x) && !slices.ContainsFunc(t.grants, vouches)
}

// raiseFloor notes that this node's copy lacks an entry of a cache, or of cache.AnyCache.
func (s *history) raiseFloor(cacheNumber uint32, version uint64) {
	s.shared.Memory.RaiseFloors(s.num, cache.FloorIn(cacheNumber, version))
}
