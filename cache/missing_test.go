package cache

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

func TestMissingValuesCountUntilTheyEnd(t *testing.T) {
	const sessions, written = 1, 1000
	var now atomic.Int64
	everySlot := func(f func(slot int)) {
		for slot := range Slots {
			f(slot)
		}
	}
	for name, end := range map[string]func(*Store){
		"expired": func(*Store) { now.Store(int64(time.Hour)) },
		"cleared": func(s *Store) { s.RaiseGeneration(sessions, 1) },
		"dropped": func(s *Store) { everySlot(func(slot int) { s.DropSlot(slot, OwnedOnly) }) },
		"reset":   func(s *Store) { everySlot(s.ResetMissing) },
	} {
		t.Run(name, func(t *testing.T) {
			now.Store(int64(time.Second))
			s, err := New(Config{Budget: 8 << 20, MaxValue: 1 << 20, Clock: func() time.Duration { return time.Duration(now.Load()) }})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			for i := range uint64(written) {
				ref := Ref{Hash: mix(i), Cache: sessions, Key: fmt.Sprint(i)}
				if _, err := s.Put(ref, Entry{Value: make([]byte, 20<<10), Version: i + 1, Expires: time.Hour}); err != nil {
					t.Fatal(err)
				}
			}
			ref := Ref{Cache: sessions, Key: "not taken"}
			s.CountMissing(ref, Entry{Expires: time.Minute})
			s.CountMissing(ref, Entry{Expires: time.Millisecond})
			s.CountMissing(ref, Entry{Tombstone: true})
			everySlot(func(slot int) { s.DropSlot(slot, NearOnly|StagedOnly) })
			now.Store(int64(time.Hour - 1))
			if got, want := s.Missing(sessions), written-s.Usage(sessions).Entries+1; got != want || want == 1 || s.Missing(sessions+1) != 0 {
				t.Errorf("%d values are missing, want %d", got, want)
			}
			end(s)
			if got := s.Missing(sessions); got != 0 {
				t.Errorf("%d values are still missing", got)
			}
		})
	}
}

func TestMissingValueCountsUntilItsKeyChanges(t *testing.T) {
	s, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	refOf := func(key int) Ref { return Ref{Hash: uint64(key) * Slots, Key: fmt.Sprint(key)} } // all in one slot
	put := func(key int, e Entry, want int) {
		t.Helper()
		if _, err := s.Put(refOf(key), e); err != nil || s.Missing(0) != want {
			t.Fatalf("after %+v for the key %d, %d values are missing, want %d: %v", e, key, s.Missing(0), want, err)
		}
	}
	for key := range 3 {
		s.CountMissing(refOf(key), Entry{Version: 1})
	}
	put(9, Entry{Version: 2, Tombstone: true}, 3)
	put(8, Entry{Version: 2}, 3)
	put(0, Entry{Version: 2, Kind: Staged}, 3)
	put(0, Entry{Version: 2, Tombstone: true}, 2)
	put(0, Entry{Version: 3, Tombstone: true}, 2)
	put(1, Entry{Version: 2}, 1)
	put(1, Entry{Version: 3, Tombstone: true}, 1)

	s.RaiseGeneration(0, 1) // ends the value of the key 2, whose deletion must not lower the next count
	s.CountMissing(refOf(3), Entry{Version: 4, Generation: 1})
	put(2, Entry{Version: 5, Tombstone: true}, 1)

	for key := 10; key < 1000; key++ { // more than a slot can count
		s.CountMissing(refOf(key), Entry{Version: 6, Generation: 1})
	}
	for key := 10; key < 1000; key++ {
		if _, err := s.Put(refOf(key), Entry{Version: 7, Tombstone: true}); err != nil || s.Missing(0) == 0 {
			t.Fatalf("the value of the key 3 no longer counts: %v", err)
		}
	}
}

// Two shards find at the same time that the cache has no count yet. The clock runs the second one inside the first.
func TestTwoShardsBeginTheCountOfMissingValues(t *testing.T) {
	var now time.Duration
	var meanwhile func()
	s, err := New(Config{Clock: func() time.Duration {
		if f := meanwhile; f != nil {
			meanwhile = nil
			f()
		}
		return now
	}})
	if err != nil {
		t.Fatal(err)
	}
	s.Close() // ends the sweeper, which reads the clock too
	s.CountMissing(Ref{Hash: 0}, Entry{Version: 1, Expires: time.Second})
	now = time.Minute
	meanwhile = func() { s.CountMissing(Ref{Hash: 1}, Entry{Version: 1}) }
	s.CountMissing(Ref{Hash: 0}, Entry{Version: 1})
	if got := s.Missing(0); got != 2 {
		t.Errorf("%d values are missing, want 2", got)
	}
}
