package codec

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/protocol"
)

// One of these bytes begins each reference to a cache in a message.
const (
	anyCache  = iota
	sameCache // the cache that this message has named last
	namedCache
)

// cache encodes a reference to a cache, which is given by its local number or is cache.AnyCache. A cache for which the
// reading node has no room is decoded as cache.AnyCache.
func (c *coder) cache(x *uint32) {
	switch {
	case !c.writes:
		*x = c.readCache(true)
	case *x == cache.AnyCache:
		c.b = append(c.b, anyCache)
	case c.named && c.number == *x:
		c.b = append(c.b, sameCache)
	default:
		c.named, c.number = true, *x
		c.b = AppendString(append(c.b, namedCache), c.caches.Name(*x))
	}
}

func (c *coder) readCache(add bool) uint32 {
	switch c.Byte() {
	case anyCache:
		return cache.AnyCache
	case namedCache:
		name := c.Bytes()
		c.named = len(name) > 0 && len(name) <= MaxCacheName
		if c.named {
			c.number, c.keys = c.caches.Find(name, add)
		}
	case sameCache:
	default:
		c.Fail()
	}
	c.check(c.named)
	return min(c.number, cache.AnyCache)
}

// cachesOfDeletions encodes the cache of each deletion in a list.
func (c *coder) cachesOfDeletions(items []protocol.Item) {
	for i := range items {
		if it := &items[i]; it.Keyless() {
			c.cache(&it.Ref.Cache)
		}
	}
}

// highest encodes the highest watermark, which is at least lost. It has 8 bytes if wide is set. The format has
// this field, but readers skip it, because all watermarks follow.
func (c *coder) highest(l []cache.Watermark, lost uint64, wide bool) {
	version := lost
	for _, w := range l {
		version = max(version, w.Version)
	}
	if wide {
		fixed(c, &version)
		c.check(hlc.Plausible(version))
	} else {
		c.version(&version)
	}
}

// watermarks encodes each watermark with its cache.
func (c *coder) watermarks(l *[]cache.Watermark) {
	all := list(c, l, 2, cache.MaxWatermarks+1)
	for i := range all {
		c.cache(&all[i].Cache)
		c.version(&all[i].Version)
	}
}

// history encodes the fields of a Grant or a Sync that say which deletions the sender's copy may
// lack: Deletions and Origin.
func (c *coder) history(m *protocol.Message) {
	c.watermarks(&m.Deletions)
	c.version(&m.Origin.Since)
	c.flags(&m.Origin.Lost)
}
