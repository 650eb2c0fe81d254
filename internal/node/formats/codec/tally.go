package codec

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// MaxTallied is the most caches of one Tally.
const MaxTallied = 1024

// Tally asks a member how many keys some caches have in its slots.
type Tally struct {
	Caches [][]byte
	Exact  bool // free all entries that have ended first
}

func (x *Tally) fields(c *coder) {
	x.caches(c)
	x.exact(c)
}

func (x *Tally) caches(c *coder) {
	for i := range list(c, &x.Caches, 1, MaxTallied) {
		c.bytes(&x.Caches[i])
	}
}

// exact is the last field of a message.
func (x *Tally) exact(c *coder) {
	if x.Exact || !c.writes && c.More() {
		c.flags(&x.Exact)
	}
}

// Tallied answers a Tally. It has a part for the member's own slots, and one for each owner whose backup it is.
type Tallied struct {
	Table uint64 // the digest
	Parts []TalliedPart
}

// TalliedPart has the counts in some slots of one owner.
type TalliedPart struct {
	Owner  protocol.Member
	Slots  int
	Caches []KeyCount // in the order of the request
}

// KeyCount is a cache.Tally, with the mean of the times to live in place of their sum.
type KeyCount struct {
	Keys, Expiring int
	MeanMillis     int64
}

func (x *Tallied) fields(c *coder) {
	fixed(c, &x.Table)
	for i := range list(c, &x.Parts, 10, unlimited) {
		p := &x.Parts[i]
		fixed(c, &p.Owner)
		number(c, &p.Slots)
		c.keyCounts(&p.Caches)
	}
}

func (c *coder) keyCounts(counts *[]KeyCount) {
	for i := range list(c, counts, 3, MaxTallied) {
		k := &(*counts)[i]
		number(c, &k.Keys)
		number(c, &k.Expiring)
		number(c, &k.MeanMillis)
		c.check(k.Expiring >= 0 && k.Keys >= k.Expiring && k.MeanMillis >= 0)
	}
}

// TallyCopies asks a member to count the keys in its copies of some slots, if it has that Table. The answer has
// the Slots that it has counted, and the Counts.
type TallyCopies struct {
	Tally
	Table  uint64
	Slots  []int
	Counts []KeyCount
}

func (x *TallyCopies) fields(c *coder) {
	x.caches(c)
	fixed(c, &x.Table)
	for i := range list(c, &x.Slots, 1, cache.Slots) {
		c.slot(&x.Slots[i])
	}
	c.keyCounts(&x.Counts)
	x.exact(c)
}
