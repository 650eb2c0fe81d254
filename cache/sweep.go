package cache

import (
	"context"
	"time"
)

const (
	sweepEvery = time.Second
	// sweepTicks is how many ticks a sweep over all slots takes. It reads nearly all records, if they
	// have a time to live: with 400,000 of them that takes 3 ms of processor time a second.
	sweepTicks = 32
)

// sweep frees entries that have ended, until ctx is done. Each tick visits the next part of the
// slots, and locks a shard for one slot at a time.
func (s *Store) sweep(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for n := 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s.cool()
		for i := 0; i < Slots/sweepTicks && ctx.Err() == nil; i++ {
			s.sweepSlot(n)
			n = (n + 1) % Slots
		}
		if n == 0 {
			for kind := range Kind(kindCount) {
				s.freeIndex(kind)
			}
		}
	}
}

func (s *Store) sweepSlot(slot int) {
	sh, sl := s.lockSlot(slot)
	defer sh.mu.Unlock()
	sh.expire(slot, sl)
	for i := range sh.kinds {
		// Queues keep the elements of removed records, so an empty kind starts with new ones.
		if k := &sh.kinds[i]; k.Entries == 0 {
			k.order = order{queues: queues{find: k.find}}
		}
	}
}
