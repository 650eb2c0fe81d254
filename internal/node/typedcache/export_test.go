package typedcache

import "sync"

const QuickFor = quickFor

type JSONCodec[V any] = jsonCodec[V]

func (p *Parts) Types() *sync.Map { return &p.types }

// EditScope returns the scope of the queues of Edit.
func EditScope[V any](c *Cache[V]) any { return editsOf[V]{c} }
