package typedcache

import "sync"

const QuickFor = quickFor

type JSONCodec[V any] = jsonCodec[V]

func (all *Caches) Types() *sync.Map { return &all.types }

// EditScope returns the scope of the queues of Edit.
func EditScope[V any](c *Cache[V]) any { return editsOf[V]{c} }
