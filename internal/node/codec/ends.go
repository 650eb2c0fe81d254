package codec

import "github.com/peercache/peercache/internal/node/ends"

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
