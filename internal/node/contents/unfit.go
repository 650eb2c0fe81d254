package contents

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// A new owner evicts nothing for the entries that it fetches. What does not fit is lost when the old copies are freed,
// so it counts as evicted.

// arrivals are the values that a slot should have when its fetch is over, by hash. They have no bytes.
type arrivals map[uint64]cache.Item

func (c *Contents) addPiece(a arrivals, p *protocol.Piece) {
	for _, ref := range p.Gone {
		delete(a, ref.Hash)
	}
	for i := range p.Items {
		it := &p.Items[i]
		e := cache.Entry{Version: it.Version, Generation: it.Count, Tombstone: it.Tombstone, Tags: it.Tags}
		if it.Left != 0 {
			e.Expires = c.Now() + it.Left
		}
		a.add(cache.Item{Ref: it.Ref, Entry: e})
	}
}

func (a arrivals) add(it cache.Item) {
	if it.Entry.Tombstone {
		return
	}
	it.Ref.Key, it.Entry.Value = "", nil
	a[it.Ref.Hash] = it
}

// countUnfit counts the values that the slot lacks, unless they have ended. The slot's lock is held.
func (c *Contents) countUnfit(slot int, a arrivals) {
	for _, it := range c.Store.AppendSlot(nil, slot, cache.OwnedOnly) {
		delete(a, it.Ref.Hash)
	}
	for _, it := range a {
		e, number := &it.Entry, it.Ref.Cache
		expired := e.Expires != 0 && e.Expires <= c.Now()
		cleared := e.Generation < c.Caches.Of(number).Count || c.Store.InvalidatedIn(number, e.Tags, e.Version)
		if !expired && !cleared {
			c.Store.CountEviction(number)
		}
	}
}
