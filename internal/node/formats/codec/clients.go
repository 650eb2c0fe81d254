package codec

// Clear is a client's request that a member clear a cache. The response has the same format as that to a write.
type Clear struct {
	Cache []byte
	Tag   uint64 // if it is not 0, only this tag is invalidated
	Seen  uint64 // the newest version that the client has seen
}

func (x *Clear) fields(c *coder) {
	c.bytes(&x.Cache)
	fixed(c, &x.Tag)
	c.version(&x.Seen)
	c.check(len(x.Cache) > 0 && len(x.Cache) <= MaxCacheName)
}
