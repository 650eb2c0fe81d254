package cluster

import (
	"context"
	"fmt"
)

// Write is one Set of a SetMany.
type Write[V any] struct {
	Key     string
	Value   V
	Options []SetOption
	// Err is the result. SetMany gives it the error that Set would have returned.
	Err error
}

// SetMany stores several values, and is much cheaper than a Set for each. The writes for one owner travel
// together, and so do the copies for one backup.
//
// It is no transaction. Each write succeeds or fails by itself, with the promises and the timeout of a Set.
// Writes of one key take effect in their order, and others in any order. SetMany returns nil if all have
// succeeded. Otherwise it wraps the first error, and the field Err tells which have failed.
func (c *Cache[V]) SetMany(ctx context.Context, writes []Write[V]) error {
	r := c.n.newSetRound()
	for next := 0; next < len(writes); {
		for hasher := c.namespace().Hasher; next < len(writes) && r.takes(hasher.Hash(writes[next].Key)); next++ {
			w := &writes[next]
			r.add(&w.Err, func(o *writeOp) error { return c.prepare(ctx, w.Key, w.Value, condition{}, w.Options, o) })
		}
		r.run(ctx)
	}
	r.release() // not deferred: after a panic of the Codec it is not empty
	var first error
	failed := 0
	for i := range writes {
		if err := writes[i].Err; err != nil {
			if failed++; first == nil {
				first = err
			}
		}
	}
	if first != nil {
		return fmt.Errorf("cluster: %d of %d writes have failed, the first of them: %w", failed, len(writes), first)
	}
	return nil
}
