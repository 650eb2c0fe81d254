package slots

import (
	"iter"
	"math/bits"
	"sync/atomic"
)

// Served returns how many slots are served here.
func (s *Slots) Served() int { return int(s.served.Load()) }

// EverServed tells whether a slot was ever served here.
func (s *Slots) EverServed() bool { return s.ever.Load() }

// LostAllCopies returns how many slots this node has taken over when no member had a copy of them.
func (s *Slots) LostAllCopies() uint64 { return s.emptied.Load() }

// Lacked returns how many entries were missing from the slots that this node has taken over: see protocol.Shared.Lacks.
func (s *Slots) Lacked() uint64 { return s.lacked.Load() }

// DroppedInDoubt returns how many values this node has dropped because they may have been deleted or overwritten elsewhere.
func (s *Slots) DroppedInDoubt() uint64 { return s.doubted.Load() }

// NoteDroppedInDoubt adds to that count.
func (s *Slots) NoteDroppedInDoubt(values int) { s.doubted.Add(uint64(values)) }

// Held returns how many slots there is a copy of here.
func (s *Slots) Held() int {
	return s.count(func(p *part) *atomic.Uint64 { return &p.holds })
}

// Lost returns how many slots are still being handed over to another owner, see protocol.Slot.Lost.
func (s *Slots) Lost() int {
	return s.count(func(p *part) *atomic.Uint64 { return &p.lost })
}

// Unmerged returns how many copies from before a pause wait for their merge.
func (s *Slots) Unmerged() int {
	return s.count(func(p *part) *atomic.Uint64 { return &p.old })
}

func (s *Slots) count(mask func(*part) *atomic.Uint64) (count int) {
	for i := range s.parts {
		count += bits.OnesCount64(mask(&s.parts[i]).Load())
	}
	return count
}

// SafeCount returns how many slots Safe lists.
func (s *Slots) SafeCount() int { return int(s.safe.Load()) }

// Safe lists the slots that are served here and that all their backups have.
func (s *Slots) Safe() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range s.parts {
			for mask := s.parts[i].safe.Load(); mask != 0; mask &= mask - 1 {
				if !yield(i + bits.TrailingZeros64(mask)*partCount) {
					return
				}
			}
		}
	}
}
