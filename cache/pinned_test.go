package cache

import (
	"fmt"
	"testing"
	"time"
)

func numbered(cacheNumber uint32, i int) Ref {
	return Ref{Hash: mix(uint64(cacheNumber)<<32 | uint64(i+1)), Cache: cacheNumber, Key: fmt.Sprintf("%06d", i)}
}

// fillPinned stores pinned entries in cache 1 until the store admits no more, and returns how many.
func fillPinned(t *testing.T, s *Store, e Entry) (count int) {
	t.Helper()
	e.Pinned, e.Version, e.Value = true, 1, make([]byte, 100)
	for ; s.Admits(numbered(1, count), 100); count++ {
		put(t, s, numbered(1, count), e)
	}
	return count
}

func withPinnedReserve(t *testing.T) (*Store, *handClock) {
	t.Helper()
	s, clock := open(t, Config{Budget: 1 << 20, MaxValue: 4 << 10})
	if s.Admits(numbered(1, 0), 1) {
		t.Error("a cache without a reserve has room")
	}
	if err := s.Reserve(1, 0.125); err != nil {
		t.Fatal(err)
	}
	return s, clock
}

func TestPinnedEntriesFillTheReserveAndStay(t *testing.T) {
	for _, kind := range []Kind{Owned, Staged} {
		s, _ := withPinnedReserve(t)
		want := int(1 << 17 / costOf(6, 100))
		if kind == Owned {
			if count := fillPinned(t, s, Entry{}); count != want {
				t.Fatalf("%d entries fit, want %d", count, want)
			}
		}
		for i := range 2 * want { // as after a failover
			put(t, s, numbered(1, i), Entry{Kind: kind, Version: 2, Value: make([]byte, 100), Pinned: true})
		}
		for i := range 20_000 {
			put(t, s, numbered(uint32(1+i%2), 10_000+i), Entry{Version: 1, Value: make([]byte, 100)})
		}
		for slot := range Slots {
			s.Promote(slot)
		}
		for i := range 2 * want {
			if _, ok := get(s, Owned, numbered(1, i)); !ok {
				t.Fatalf("%s entry %d was evicted", kind, i)
			}
		}
	}
}

func TestAdmitsOverwrites(t *testing.T) {
	s, _ := withPinnedReserve(t)
	count := fillPinned(t, s, Entry{})
	grown := 0
	for ; s.Admits(numbered(1, grown), 1000); grown++ {
		put(t, s, numbered(1, grown), Entry{Version: 2, Value: make([]byte, 1000), Pinned: true})
	}
	if bytes := s.Usage(1).Bytes; bytes > 1<<18 || bytes < 1<<18-900 {
		t.Errorf("values have grown to %d bytes, want twice the reserve", bytes)
	}
	if !s.Admits(numbered(1, count-1), 100) {
		t.Error("a value of the same size is refused")
	}
}

func TestEndedPinnedEntriesFreeRoom(t *testing.T) {
	for name, end := range map[string]func(*Store, *handClock){
		"expiry":    func(_ *Store, c *handClock) { c.at += time.Minute },
		"clear":     func(s *Store, _ *handClock) { clearEverywhere(s, 1, 1) },
		"delete":    func(s *Store, _ *handClock) { put(t, s, numbered(1, 0), Entry{Version: 2, Tombstone: true}) },
		"overwrite": func(s *Store, _ *handClock) { put(t, s, numbered(1, 0), Entry{Version: 2}) },
	} {
		s, clock := withPinnedReserve(t)
		count := fillPinned(t, s, Entry{Expires: time.Minute})
		if end(s, clock); !s.Admits(numbered(1, count), 100) {
			t.Errorf("no room after %s", name)
		}
	}
}

func TestPinnedEntriesStayBeyondTheBudget(t *testing.T) {
	s, _ := open(t, oneShard(64<<10, 1<<10))
	for i := range 100 {
		put(t, s, numbered(1, i), Entry{Version: 1, Value: make([]byte, 1000), Pinned: true})
	}
	if u := s.Usage(1); u.Entries != 100 || u.Evictions != 0 {
		t.Errorf("of 100 entries the store has %+v", u)
	}
	s.Free()
}
