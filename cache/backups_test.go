//go:build long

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
	if _, ok := s.Peek(inSlotOf(1, 0), Owned); !ok || s.spareBytes.Load() != 0 {
		t.Errorf("an entry has stayed: %v, and %d bytes count as spare", ok, s.spareBytes.Load())
	}
}

// putInSlotZero stores new written entries there, and returns how many have fit.
func (c *crowded) putInSlotZero(kind Kind, count int) (fit int) {
	for range count {
		ref := c.ref(setCache, c.next)
		ref.Hash *= Slots
		c.next++
		if _, err := c.Put(ref, Entry{Kind: kind, Version: 2, Value: make([]byte, crowdedValue)}); err == nil {
			fit++
		}
	}
	return fit
}

func TestSpareEntriesRankBetweenLoadedAndWrittenOnes(t *testing.T) {
	const loaded = crowdedEntries / 4
	for _, kind := range []Kind{Owned, Staged} {
		c := newCrowded(t, loaded)
		c.DropSlot(0, OwnedOnly)
		c.SetSpare(0, true)
		c.expect("spare entries that fit", c.putInSlotZero(kind, loaded/2), loaded/2, loaded/2)
		c.add(loadedCache, 3*loaded)
		c.expect("gaps after the loaded values have turned over", int(c.Gaps(0)), 0, 0)

		c.expect("further ones that fit", c.putInSlotZero(kind, loaded), loaded/2, loaded/2+5)
		c.add(setCache, 1)
		c.expect("gaps in the end", int(c.Gaps(0)), loaded*3/2, loaded*3/2)
		c.expect("evicted values that were set", int(c.Usage(setCache).Evictions), 0, 0)
	}
}

func TestSpareEntriesCountInNoReserve(t *testing.T) {
	c := newCrowded(t, crowdedEntries*3/4)
	c.SetSpare(0, true)
	c.putInSlotZero(Owned, crowdedEntries/8)
	if err := c.Reserve(setCache, 0.26); err != nil {
		t.Fatal(err)
	}
	c.putInSlotZero(Owned, crowdedEntries/8)
	used := &c.reserves[0].used[Owned]
	c.expect("entries in the reserve", int(used.Load()/crowdedCost), crowdedEntries/4-5, crowdedEntries/4)
	c.SetSpare(0, false)
	c.expect("entries in it afterwards", int(used.Load()/crowdedCost), crowdedEntries/2, crowdedEntries/2)
}

func TestBackupsOfLoadedValuesGoFirst(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*crowded)
		first   bool
	}{
		"plain":     {func(*crowded) {}, true},
		"protected": {func(c *crowded) { c.AllowDisplacing(loadedCache, false) }, false},
		"taken over": {func(c *crowded) {
			for slot := range Slots {
				c.SetBackup(slot, false)
			}
		}, false},
	} {
		c := newCrowded(t, crowdedEntries/2)
		for slot := 1; slot < Slots; slot += 2 {
			c.SetBackup(slot, true)
		}
		tt.prepare(c)
		c.add(setCache, crowdedEntries/5)
		onlyBackups := c.Usage(setCache).Evictions == 0
		for slot := 0; slot < Slots; slot += 2 {
			onlyBackups = onlyBackups && c.Evictions(slot) == 0
		}
		if onlyBackups != tt.first {
			t.Errorf("%s: only backups of loaded values are evicted: %v", name, onlyBackups)
		}
	}
}

func TestLoadedValuesGoFirstUntilTheReservesAreKnown(t *testing.T) {
	c := newCrowded(t, crowdedEntries/2)
	c.AllowDisplacing(loadedCache, false)
	c.AwaitReserves(true)
	c.add(loadedCache, crowdedEntries)
	c.expect("evicted values that were set", int(c.Usage(setCache).Evictions), 0, 0)
}
