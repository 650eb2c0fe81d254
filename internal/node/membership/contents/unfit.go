package contents

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// A new owner may have no room for the entries that it fetches. So its slot is told which entries it should have, and
// counts those that are missing as evicted.

// arrivals are the entries that a slot should have when its fetch is over, without their values.
type arrivals map[codec.EntryID]cache.Item

// addPiece adds the items of a fetched piece to a. If p is the last piece, it first copies all earlier items into p.Earlier.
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
