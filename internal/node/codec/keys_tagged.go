package codec

import "github.com/peercache/peercache/internal/node/ends"

// TagFilter selects the values of a listing.
type TagFilter struct {
	Tag    uint64
	OrNone bool // also those without any tag
	// OnlyShown says that the caller will delete none of the keys, so a late file may add to them. Older members skip it.
	OnlyShown bool
	// End, if not nil, says which of the keys the caller will delete as ended sessions. Older members cannot read it.
	End *ends.Record
}

// ListTagged asks a member for the keys with a tag, in all copies that it has of some slots. A KeysPiece
// answers it.
type ListTagged struct {
	ListKeys
	TagFilter
	Digest uint64 // of the caller's table. With another table the member answers Stalled.
}

func (x *ListTagged) fields(c *coder) {
	hasEnd := x.End != nil
	c.flags(&x.OrNone, &x.OnlyShown, &hasEnd)
	if hasEnd && x.End == nil {
		x.End = new(ends.Record)
	}
	if hasEnd {
		c.end(x.End)
	}
	fixed(c, &x.Tag)
	fixed(c, &x.Digest)
	x.ListKeys.fields(c)
}
