package cache

import (
	"math/bits"
	"sync/atomic"
)

// spares are the slots whose entries only use memory that nothing else needs. A slot's part is written under its shard's lock.
type spares struct {
	bytes  atomic.Int64              // of their owned records
	filled [Slots / 64]atomic.Uint64 // a bit for each one that has such records
}

// SetSpare says whether a slot is spare, because other stores have enough copies of it. No owned entry of another
// slot is evicted for its values, so Put may return ErrFull for them. When other slots need room, it loses all its
// values, pinned ones too. That raises its floor, and counts in Evictions but not in the store's figures.
func (s *Store) SetSpare(slot int, spare bool) {
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	if sl.spare == spare {
		return
	}
	sl.spare = spare
	var bytes int64
	sh.each(slot, Owned, func(r *record) { bytes += r.cost() })
	if !spare {
		bytes = -bytes
	}
	s.spares.count(uint64(slot), sl, bytes)
}

// count notes that a spare slot has got more bytes.
func (x *spares) count(hash uint64, sl *slot, bytes int64) {
	x.bytes.Add(bytes)
	word, bit := &x.filled[hash%Slots/64], uint64(1)<<(hash%Slots%64)
	if sl.spare && sl.digests[Owned].Count > 0 {
		word.Or(bit)
	} else {
		word.And(^bit)
	}
}

// each yields the spare slots that have records.
func (x *spares) each(yield func(slot int) bool) {
	for i := range x.filled {
		for word := x.filled[i].Load(); word != 0; word &= word - 1 {
			if !yield(i*64 + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}

// evictSpares empties spare slots until there is room for more bytes.
func (s *shard) evictSpares(bytes int64) error {
	if s.store.spares.bytes.Load() == 0 {
		return nil
	}
	if err := s.dropForms(bytes, s.formsKeptFrom(Owned)); err != nil {
		return err
	}
	for slot := range s.store.spares.each {
		if s.takeRoom(bytes) {
			return nil
		}
		from := &s.store.shards[uint64(slot)&s.store.mask]
		if !s.lockOther(from) {
			return errBusy
		}
		from.emptySpare(slot)
		s.takeSpare(from)
	}
	return nil
}

// emptySparesUntil empties spare slots until there is enough room of some kind.
func (s *Store) emptySparesUntil(enough func() bool) {
	for slot := range s.spares.each {
		if enough() {
			return
		}
		sh, _ := s.lockSlot(slot)
		sh.emptySpare(slot)
		sh.unlock()
	}
}

// emptySpare evicts the owned records of a slot, if it is still spare. Its tombstones stay.
func (s *shard) emptySpare(slot int) {
	sl := s.slot(uint64(slot))
	if !sl.spare {
		return
	}
	s.each(slot, Owned, func(r *record) {
		sl.evictions++
		s.forget(sl, Owned, r.mark(), true)
		s.remove(r)
	})
}
