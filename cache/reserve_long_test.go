//go:build long

package cache

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
)

func reserveFor(t *testing.T, s *Store, cacheNumber uint32, part float64) {
	t.Helper()
	if err := s.Reserve(cacheNumber, part); err != nil {
		t.Fatal(err)
	}
}

func wantEntries(t *testing.T, s *Store, want ...int) {
	t.Helper()
	for number, entries := range want {
		if got := s.Usage(uint32(number)).Entries; got != entries {
			t.Errorf("cache %d has %d entries, want %d", number, got, entries)
		}
	}
}

func TestReserve(t *testing.T) {
	s, _ := openRoomy(t) // room for 40
	fill(t, s, 1, 0, 4)
	reserveFor(t, s, 1, 0.25) // counts the entries that are there
	fill(t, s, 0, 100, 200)
	wantEntries(t, s, 36, 4) // the other cache uses what the reserve leaves free
	fill(t, s, 1, 4, 6)
	fill(t, s, 0, 300, 200)
	wantEntries(t, s, 30, 10)
	fill(t, s, 1, 10, 100)
	wantEntries(t, s, 0, 40) // a reserve is no limit
	if has(s, Ref{Hash: sizedRef(0).Hash, Cache: 1, Key: sizedRef(0).Key}, Owned) {
		t.Error("the oldest entry has outlived its cache's reserve")
	}
	fill(t, s, 0, 500, 200)
	wantEntries(t, s, 30, 10)
	reserveFor(t, s, 1, 0.1)
	fill(t, s, 0, 700, 10)
	wantEntries(t, s, 36, 4)
}

func TestReservesShrinkTogether(t *testing.T) {
	s, _ := openRoomy(t)
	reserveFor(t, s, 1, 1)
	reserveFor(t, s, 2, 0.5)
	fill(t, s, 1, 0, 20)
	fill(t, s, 2, 100, 20)
	fill(t, s, 0, 200, 100)
	wantEntries(t, s, 10, 20, 10)
}

func TestReserveRefuses(t *testing.T) {
	s, _ := openRoomy(t)
	for _, part := range []float64{0, -1, 25, math.NaN()} {
		if s.Reserve(1, part) == nil {
			t.Errorf("a part of %v is accepted", part)
		}
	}
	for number := range uint32(allReserves) {
		reserveFor(t, s, number, 0.1)
	}
	if s.Reserve(allReserves, 0.1) == nil {
		t.Error("one reserve too many is accepted")
	}
}

// Whatever else happens, a cache that never outgrows its reserve loses nothing.
func TestReserveHoldsUnderRandomCalls(t *testing.T) {
	s, _ := openRoomy(t)
	reserveFor(t, s, 1, 0.3)
	reserveFor(t, s, 2, 0.3)
	rnd := rand.New(rand.NewPCG(1, 2))
	for version := uint64(1); version < 50_000; version++ {
		i, size := 12+rnd.IntN(100), 200+rnd.Int64N(4800)
		ref := sizedRef(i)
		if ref.Cache = uint32(i % 2 * 2); rnd.IntN(3) == 0 {
			ref, size = sizedRef(rnd.IntN(12)), 200+rnd.Int64N(800)
			ref.Cache = 1
		}
		switch rnd.IntN(6) {
		case 0:
			s.Drop(ref, AllKinds)
		case 1, 2:
			if hit, ok := get(s, Owned, ref); ok {
				s.KeepDecoded(ref, hit.Version, "decoded", rnd.Int64N(20_000), false)
			}
		default:
			_, _ = s.Put(ref, sized(Kind(rnd.IntN(6)%4%kindCount), version, size)) // a near copy may find no room
		}
		if st := s.Stats(); st.Bytes > roomy || s.Usage(1).Evictions > 0 {
			t.Fatalf("step %d: %+v, %+v", version, st, s.Usage(1))
		}
	}
	if s.Usage(0).Evictions == 0 || s.Usage(2).Evictions == 0 {
		t.Error("the store was never full")
	}
}

// A node gets the entries of a new slot as staged copies, and its memory is usually full.
func TestReserveHasRoomForStagedCopies(t *testing.T) {
	s, _ := openRoomy(t)
	reserveFor(t, s, 1, 0.25)
	fill(t, s, 0, 100, 40)
	for i := range 12 {
		ref := sizedRef(i * Slots)
		ref.Cache = 1
		if _, err := s.Put(ref, sized(Staged, 1, 1000)); (err == nil) != (i < 10) {
			t.Fatalf("copy %d for a reserve of 10: %v", i+1, err)
		}
	}
	fill(t, s, 0, 200, 40)
	for _, kind := range []Kind{Near, Staged} {
		if _, err := s.Put(sizedRef(300), sized(kind, 1, 1000)); !errors.Is(err, ErrFull) {
			t.Errorf("a %s copy of another cache: %v", kind, err)
		}
	}
	s.Promote(0)
	wantEntries(t, s, 30, 10)
}

func TestEndedReserveMakesRoomForAnother(t *testing.T) {
	c := newCrowded(t, crowdedEntries*3/4)
	if err := c.Reserve(setCache, 0.5); err != nil {
		t.Fatal(err)
	}
	c.add(loadedCache, 2*crowdedEntries)
	c.expect("evictions with the reserve", int(c.Usage(setCache).Evictions), 0, 0)
	c.EndReserve(setCache)
	for number := range uint32(allReserves) {
		if err := c.Reserve(100+number, 0.01); err != nil {
			t.Fatal(err)
		}
	}
	c.add(loadedCache, 2*crowdedEntries)
	c.expect("entries without it", c.Usage(setCache).Entries, 0, 0)
}

func TestSessionsOverTheirReserveLeaveGhosts(t *testing.T) {
	c := newCrowded(t, crowdedEntries*3/4)
	if err := c.Reserve(setCache, 0.25); err != nil {
		t.Fatal(err)
	}
	var refs []Ref
	for range crowdedEntries {
		refs = append(refs, c.ref(setCache, c.next))
		c.add(setCache, 1)
		c.add(loadedCache, 9)
	}
	gone, known := 0, 0
	for i := len(refs) - 1; i >= 0 && gone < 20; i-- {
		if _, ok := c.Peek(refs[i], Owned); !ok {
			gone++
			if c.LostToEviction(refs[i]) {
				known++
			}
		}
	}
	c.expect("of the 20 newest evicted sessions, evicted lately", known, 15, 20)
}
