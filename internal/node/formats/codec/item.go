package codec

import (
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// itemOverhead is about what an item takes besides key and value.
const itemOverhead = 40

// items encodes entries. Decoding skips an entry if this node has no room for its cache.
func (c *coder) items(l *[]protocol.Item) {
	if c.writes {
		size := 0
		for i := range *l {
			size += len((*l)[i].Ref.Key) + len((*l)[i].Value) + itemOverhead
		}
		c.b = slices.Grow(c.b, size)
	}
	all := list(c, l, 7, unlimited)
	for i := range all {
		if c.item(&all[i]); c.failed {
			*l = nil
			return
		}
	}
	c.cachesOfDeletions(all)
	if !c.writes {
		*l = slices.DeleteFunc(all, c.skip)
	}
}

func (c *coder) skip(it protocol.Item) bool {
	if it.Ref.Cache != NoCache {
		return false
	}
	c.skipped = max(c.skipped, it.Version)
	return true
}

// coverSkipped raises the floor of a copy above the entries that were left out of it.
func (c *coder) coverSkipped(f *cache.Floors) {
	f.Rest = max(f.Rest, c.skipped)
}

// item encodes an entry. A deletion has neither cache nor key, only its hash.
func (c *coder) item(it *protocol.Item) {
	tagged := len(it.Tags) > 0
	c.flags(&it.Tombstone, &it.Negative, &it.RaisesFloor, &tagged, &it.AfterDelete, &it.Pinned)
	c.version(&it.Version)
	c.duration(&it.Left)
	if it.Keyless() {
		fixed(c, &it.Ref.Hash)
		return
	}
	c.ref(&it.Ref)
	c.version(&it.Count)
	if tagged {
		c.tags(&it.Tags)
	}
	c.bytes(&it.Value)
	if borrowed := c.borrows && len(it.Value) > 0 && cache.Copies(it.Value); !c.writes && !borrowed {
		it.Value = append([]byte(nil), it.Value...)
	}
}
