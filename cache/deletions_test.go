package cache

import (
	"fmt"
	"testing"
	"time"
)

// keyOf returns a key of slot 0.
func keyOf(cacheNumber uint32, i int) Ref {
	return Ref{Hash: (uint64(cacheNumber)<<20 | uint64(i)) * Slots, Cache: cacheNumber, Key: fmt.Sprint(i)}
}

func deleteKeys(t *testing.T, s *Store, cacheNumber uint32, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		put(t, s, keyOf(cacheNumber, i), Entry{Tombstone: true, RaisesFloor: true, Version: uint64(100 + i), Expires: time.Hour})
	}
}

func TestDeletionsOfOneCacheSpareOthers(t *testing.T) {
	s, _ := open(t, Config{Budget: 32 << 20})
	deleteKeys(t, s, 0, 0, 2)
	for number := range uint32(2 * fullCaches) {
		deleteKeys(t, s, 1+number, 10, 10+3*s.maxTombstones)
	}
	deleteKeys(t, s, 0, 2, 3)
	for i, want := range []Deletions{{Known: 100}, {Known: 101}, {Known: 102}, {}} {
		if got := s.Deletions(keyOf(0, i), nil, 0); got != want {
			t.Errorf("key %d: %+v, want %+v", i, got, want)
		}
	}
	if got := s.Deletions(keyOf(1, 10), nil, 0); got.Known != 0 || got.Possible < 110 {
		t.Errorf("a forgotten deletion: %+v", got)
	}
	if got := s.Stats().Tombstones; got != fullCaches*s.maxTombstones {
		t.Errorf("%d tombstones, want %d", got, fullCaches*s.maxTombstones)
	}
}

func TestForgottenDeletionUnderValue(t *testing.T) {
	s, _ := open(t, Config{Budget: 32 << 20})
	deleteKeys(t, s, 0, 0, 1)
	put(t, s, keyOf(0, 0), Entry{Version: 105, AfterDelete: true})
	put(t, s, keyOf(0, 1), Entry{Version: 105})
	deleteKeys(t, s, 0, 10, 10+2*s.maxTombstones)
	for i, want := range []Deletions{{Possible: 105}, {}} {
		if got := s.Deletions(keyOf(0, i), nil, 0); got != want {
			t.Errorf("key %d: %+v, want %+v", i, got, want)
		}
	}
}

func TestWatermarksAreBounded(t *testing.T) {
	s, _ := open(t, Config{})
	for number := range uint32(2 * MaxWatermarks) {
		s.RaiseWatermarks(0, []Watermark{{number, uint64(1 + number)}})
	}
	if got := len(s.ForgottenDeletions(0)); got != MaxWatermarks+1 {
		t.Errorf("%d watermarks", got)
	}
	for number := range uint32(2 * MaxWatermarks) {
		if got := s.Deletions(keyOf(number, 0), nil, 0); got.Possible <= uint64(number) {
			t.Errorf("cache %d: %+v", number, got)
		}
	}
}

// The tombstone of a cleared value still counts as the Delete before it, but does not know its time.
func TestClearedValueAfterDelete(t *testing.T) {
	s, _ := open(t, Config{})
	deleteKeys(t, s, 0, 0, 1)
	put(t, s, keyOf(0, 0), Entry{Version: 500})
	s.RaiseGeneration(0, 1)
	other, _ := open(t, Config{})
	for _, it := range s.AppendSlot(nil, 0, OwnedOnly) {
		put(t, other, it.Ref, it.Entry)
	}
	for _, s := range []*Store{s, other} {
		if got := s.Deletions(keyOf(0, 0), nil, 0); got != (Deletions{Possible: 500}) {
			t.Errorf("%+v, want a possible deletion at 500", got)
		}
	}
}

func TestTombstonesFitSmallBudget(t *testing.T) {
	s, _ := open(t, Config{Budget: 1 << 20, MaxValue: 100})
	for i := range uint64(20 * Slots) {
		put(t, s, Ref{Hash: i, Cache: uint32(i / Slots % fullCaches)}, Entry{Tombstone: true, Version: 1 + i, Expires: time.Hour})
	}
	if st := s.Stats(); st.Bytes > st.Budget/2 {
		t.Errorf("tombstones take %d of %d bytes", st.Bytes, st.Budget)
	}
}
