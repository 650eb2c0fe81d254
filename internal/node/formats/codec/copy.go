package codec

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/protocol"
)

// Copy asks an owner for the entries of slots. The answer is one piece of them.
type Copy struct {
	From  uint64 // the lowest hash that is wanted of the first slot
	Slots []int
}

func (x *Copy) fields(c *coder) {
	fixed(c, &x.From)
	slots := list(c, &x.Slots, 1, cache.Slots)
	for i := range slots {
		c.slot(&slots[i])
	}
}

// CopyPiece answers a Copy.
type CopyPiece struct {
	Done  int    // the number of slots that are complete
	Next  uint64 // the lowest hash still to copy in the next slot
	Items []protocol.Item
}

func (p *CopyPiece) fields(c *coder) {
	number(c, &p.Done)
	fixed(c, &p.Next)
	c.items(&p.Items)
}

// DecodeCopyPiece reads the answer to x. A piece that makes no progress is malformed.
func DecodeCopyPiece(b []byte, x Copy, caches Caches) (CopyPiece, error) {
	p, err := DecodeWith[CopyPiece](b, caches)
	if p.Done < 0 || p.Done > len(x.Slots) || p.Done == 0 && p.Next <= x.From {
		err = ErrMalformed
	}
	return p, err
}

// EntryID names an entry without its key. A tombstone may have the version of the
// entry that it replaces, so its Version is the complement.
type EntryID struct{ Hash, Version uint64 }

// IDOf returns the name of an entry.
func IDOf(hash, version uint64, tombstone bool) EntryID {
	if tombstone {
		version = ^version
	}
	return EntryID{hash, version}
}

func (c *coder) ids(l *[]EntryID) {
	all := list(c, l, 16, unlimited)
	for i := range all {
		fixed(c, &all[i].Hash)
		fixed(c, &all[i].Version)
	}
}

// Fetch asks for the entries of one slot that the sender lacks. The
// answer is one piece.
type Fetch struct {
	Slot   int
	From   uint64 // the lowest hash that is wanted
	Clears uint64 // digest of the generations that the sender knows
	Have   []EntryID
	Term   protocol.Term // of the wanted copy
}

func (f *Fetch) fields(c *coder) {
	c.slot(&f.Slot)
	fixed(c, &f.From)
	fixed(c, &f.Clears)
	c.ids(&f.Have)
	c.term(&f.Term)
}

// FetchPiece answers a Fetch.
type FetchPiece struct {
	Last        bool
	Replaced    bool              // the copy of Fetch.Term is gone
	Next        uint64            // the lowest hash that is left
	Floor       cache.Floors      // the slot's
	Deletions   []cache.Watermark // the slot's
	Generations []protocol.ScopeGeneration
	Gone        []EntryID // entries of Fetch.Have that the answering node does not have
	Items       []protocol.Item
}

func (p *FetchPiece) fields(c *coder) {
	c.flags(&p.Last, &p.Replaced)
	fixed(c, &p.Next)
	floor := p.Floor.Highest()
	fixed(c, &floor)
	c.check(hlc.Plausible(floor))
	if !c.writes {
		p.Floor.Rest = floor
	}
	c.highest(p.Deletions, 0, true)
	c.generations(&p.Generations)
	c.ids(&p.Gone)
	c.items(&p.Items)
	c.watermarks(&p.Deletions)
	c.floors(&p.Floor)
	c.coverSkipped(&p.Floor)
}
