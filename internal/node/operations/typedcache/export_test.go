//go:build long

package typedcache

import "sync"

const QuickFor = quickFor

func (all *Caches) Types() *sync.Map { return &all.types }

// EditScope returns the scope of the queues of Edit.
func EditScope(c *Core) any { return editsOf{c} }
