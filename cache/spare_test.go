package cache

import (
	"errors"
	"testing"
)

// withSpareSlots returns a store in which the odd slots are spare, and take all the memory.
func withSpareSlots(t *testing.T, e Entry) (s *Store, fit int) {
	t.Helper()
	s, _ = withPinnedReserve(t)
	for slot := 1; slot < Slots; slot += 2 {
		s.SetSpare(slot, true)
	}
	e.Version, e.Value = 1, make([]byte, 100)
	for range 10_000 {
		if _, err := s.Put(inSlotOf(1, fit), e); errors.Is(err, ErrFull) {
			return s, fit
		}
		fit++
	}
	t.Fatal("spare slots get room in a full store")
	return nil, 0
}

// inSlotOf returns a key of an even or an odd slot.
func inSlotOf(parity uint64, i int) Ref {
	ref := numbered(1, i)
	ref.Hash = ref.Hash&^1 | parity
	return ref
}

func TestSpareSlotsGiveWay(t *testing.T) {
	for _, kind := range []Kind{Owned, Staged} {
		s, fit := withSpareSlots(t, Entry{Pinned: kind == Owned})
		for i := range fit {
			put(t, s, inSlotOf(0, i), Entry{Kind: kind, Version: 1, Value: make([]byte, 100)})
		}
		for i := range fit {
			if _, ok := s.Peek(inSlotOf(0, i), kind); !ok {
				t.Fatalf("%s entry %d was evicted", kind, i)
			}
		}
		slot := int(inSlotOf(1, 0).Hash % Slots)
		if s.Floor(slot) != 1 || s.Evictions(slot) == 0 || s.Stats().Owned.Evictions != 0 {
			t.Errorf("the floor is %d, after %d evictions of which %d count", s.Floor(slot), s.Evictions(slot), s.Stats().Owned.Evictions)
		}
	}
}

func TestSpareSlotsLeaveTheReserveToOthers(t *testing.T) {
	s, _ := withSpareSlots(t, Entry{Pinned: true})
	if !s.Admits(inSlotOf(0, 0), 100) {
		t.Error("a pinned entry is refused")
	}
}

func TestSlotsStopBeingSpare(t *testing.T) {
	s, _ := withSpareSlots(t, Entry{})
	for slot := range Slots {
		s.SetSpare(slot, false)
	}
	if _, err := s.Put(inSlotOf(0, 0), Entry{Kind: Staged, Version: 1, Value: make([]byte, 1000)}); !errors.Is(err, ErrFull) {
		t.Errorf("a staged copy finds room: %v", err)
	}
	if _, ok := s.Peek(inSlotOf(1, 0), Owned); !ok || s.spares.bytes.Load() != 0 {
		t.Errorf("an entry has stayed: %v, and %d bytes count as spare", ok, s.spares.bytes.Load())
	}
}
