package codec

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ends"
)

// Tags is a request that sends invalidated tags and the records of ended sessions to a member. With Compare, the
// response has the digests of that member's tags after it has merged these. Otherwise the response is empty.
type Tags struct {
	Compare bool
	List    []cache.CacheTag
	Ends    []ends.Record
	// DropUpTo is the version up to which all values may have been deleted, or 0: see cache.Store.DropUpTo.
	DropUpTo uint64
}

func (t *Tags) fields(c *coder) {
	hasEnds := len(t.Ends) > 0
	drops := t.DropUpTo > 0
	c.flags(&t.Compare, &hasEnds, &drops)
	all := list(c, &t.List, 10, unlimited)
	for i := range all {
		c.cache(&all[i].Cache)
		fixed(c, &all[i].Hash)
		c.version(&all[i].Version)
	}
	if hasEnds {
		records := list(c, &t.Ends, minEnd, unlimited)
		for i := range records {
			c.end(&records[i])
		}
	}
	if drops {
		c.version(&t.DropUpTo)
	}
}

// AppendTagDigests appends the digests of all shards of tags.
func AppendTagDigests(b []byte, digests []uint64) []byte {
	c := writer(b, nil)
	for i := range digests {
		fixed(&c, &digests[i])
	}
	return c.b
}

// DecodeTagDigests reads what AppendTagDigests has appended.
func DecodeTagDigests(b []byte) ([]uint64, error) {
	d, digests := NewDecoder(b), make([]uint64, cache.TagShards)
	for i := range digests {
		digests[i] = d.Uint64()
	}
	return digests, d.Err()
}

// minEnd is the length of the shortest ends.Record.
const minEnd = 11

func (c *coder) end(r *ends.Record) {
	fixed(c, &r.Tag)
	number(c, &r.Only)
	c.version(&r.Version)
	c.check(r.Version != 0)
	spared := list(c, &r.Spared, 9, ends.MaxSpared)
	for i := range spared {
		fixed(c, &spared[i].Hash)
		c.version(&spared[i].EndedAt)
	}
}
