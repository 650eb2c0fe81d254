package cluster

import "errors"

// CountUndecodable is for code that keeps bytes in a cache and decodes them itself, as a session
// store does. It adds a value that could not be decoded to CacheStats.Undecodable, and logs some of
// them. why must not contain a key or a value.
func (c *Cache[V]) CountUndecodable(why error) {
	ns := c.known()
	if count := ns.Counts.Undecodable.Add(1); count&(count-1) == 0 { // the 1st, 2nd, 4th and so on
		c.n.log.Warn("cluster: a value cannot be decoded, and counts as a miss", "cache", ns.Name, "count", count, "err", why)
	}
}

// CountRefused is for code that drops a write itself, because it has read that the key is gone. It
// counts the write in CacheStats like a Set that has returned why: ErrDeleted or ErrMaybeDeleted.
func (c *Cache[V]) CountRefused(why error) {
	ns, err := c.register()
	if err != nil { // a cache that the node has no room for has no counters
		return
	}
	ns.Counts.Writes.Add(1)
	ns.Counts.Refused.Add(1)
	c.n.noteDeleted(ns, errors.Is(why, ErrDeleted) && !errors.Is(why, ErrMaybeDeleted))
}
