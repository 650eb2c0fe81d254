package contents

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// A new owner may have no room for the entries that it fetches. What does not fit is lost when the old copies are freed,
// so it counts as evicted.

// arrivals are the entries that a slot should have when its fetch is over, without their values.
type arrivals map[codec.EntryID]cache.Item

// addPiece adds the items of a piece. The last piece gets all earlier ones.
func (c *Contents) addPiece(a arrivals, p *protocol.Piece) {
	if p.Last {
		for _, it := range a {
			p.Earlier = append(p.Earlier, protocol.ItemOf(it, c.cfg.Now()))
		}
	}
	for i := range p.Items {
		it := &p.Items[i]
		e := cache.Entry{Version: it.Version, Generation: it.Count, Tombstone: it.Tombstone, Tags: it.Tags}
		if it.Left != 0 {
			e.Expires = c.cfg.Now() + it.Left
		}
		a.add(cache.Item{Ref: it.Ref, Entry: e})
	}
}

func (a arrivals) add(it cache.Item) {
	it.Entry.Value = nil
	a[codec.IDOf(it.Ref.Hash, it.Entry.Version, it.Entry.Tombstone)] = it
}

// countUnfit counts the values that the slot lacks, unless they have ended. The slot's lock is held.
func (c *Contents) countUnfit(a arrivals) {
	for _, it := range a {
		if _, has := c.cfg.Store.PeekWithoutValue(it.Ref, cache.Owned); has || it.Entry.Tombstone {
			continue
		}
		e, number := &it.Entry, it.Ref.Cache
		expired := e.Expires != 0 && e.Expires <= c.cfg.Now()
		cleared := e.Generation < c.cfg.Caches.Of(number).Count || c.cfg.Store.InvalidatedIn(number, e.Tags, e.Version)
		if !expired && !cleared {
			c.cfg.Store.CountEviction(number)
		}
	}
}
