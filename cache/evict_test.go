package cache

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// sized returns an entry that costs size bytes under a sizedRef.
func sized(kind Kind, version uint64, size int64) Entry {
	return Entry{Kind: kind, Version: version, Value: make([]byte, size-Overhead-8), LeaseEnd: 1 << 40}
}

func sizedRef(i int) Ref { return Ref{Hash: uint64(i)*Slots | uint64(i), Key: fmt.Sprintf("%8d", i)} }

// roomy is the budget of a store with one shard, for values of up to 5000 bytes.
const roomy = 40_000

// openRoomy returns a store with one shard and the budget roomy.
func openRoomy(t *testing.T) (*Store, *handClock) {
	s, c := open(t, oneShard(roomy, 5000))
	if n := s.Stats().Shards; n != 1 {
		t.Fatalf("%d shards, want 1", n)
	}
	return s, c
}

func TestOverwriteCountsOnce(t *testing.T) {
	s, _ := openRoomy(t)
	for i, size := range []int64{1000, 5000, 300, 1000, 1000} {
		put(t, s, sizedRef(1), sized(Owned, uint64(i+1), size))
		if st := s.Stats(); st.Bytes != size || st.Owned.Bytes != size || st.Owned.Entries != 1 {
			t.Errorf("write %d of %d bytes: %+v", i, size, st)
		}
	}
	put(t, s, sizedRef(1), Entry{Version: 9, Tombstone: true, Expires: 1 << 40, Value: []byte("has none")})
	if st := s.Stats(); st.Bytes != tombstoneBytes || st.Tombstones != 1 {
		t.Errorf("a tombstone: %+v", st)
	}
	put(t, s, sizedRef(1), sized(Owned, 10, 1000))
	if st := s.Stats(); st.Bytes != 1000+tombstoneBytes || st.Tombstones != 1 || st.Owned.Evictions != 0 {
		t.Errorf("%+v", st)
	}
}

func TestEvictionTakesNearThenStagedThenOwned(t *testing.T) {
	s, _ := openRoomy(t)
	for i := range 4 { // the owned entries are the least recently used
		put(t, s, sizedRef(i), sized(Owned, uint64(i+1), 5000))
	}
	for i := range 2 {
		put(t, s, sizedRef(i), sized(Staged, 1, 5000))
		put(t, s, sizedRef(i), sized(Near, 1, 5000))
	}
	get(s, Near, sizedRef(0))
	get(s, Owned, sizedRef(0))
	s.Peek(sizedRef(1), Owned) // does not count as a use
	for i, want := range []struct{ owned, staged, near int }{
		{5, 2, 1}, {6, 2, 0}, {7, 1, 0}, {8, 0, 0}, {8, 0, 0}, {8, 0, 0},
	} {
		put(t, s, sizedRef(10+i), sized(Owned, 100, 5000))
		if st := s.Stats(); st.Owned.Entries != want.owned || st.Staged.Entries != want.staged || st.Near.Entries != want.near {
			t.Fatalf("after %d: %+v, want %+v", i+1, st, want)
		}
		if i == 0 && !has(s, sizedRef(0), Near) {
			t.Error("the near copy that was used last was evicted first")
		}
	}
	for i, want := range []struct {
		kept  bool
		floor uint64
	}{{true, 0}, {false, 2}, {false, 3}, {true, 0}} {
		if has(s, sizedRef(i), Owned) != want.kept || s.Floor(i) != want.floor {
			t.Errorf("entry %d: kept %v, floor %d; want %+v", i, has(s, sizedRef(i), Owned), s.Floor(i), want)
		}
	}
	if st := s.Stats(); st.Owned.Evictions != 2 || st.Staged.Evictions != 2 || st.Near.Evictions != 2 {
		t.Errorf("%+v", st)
	}
	if u := s.Usage(0); u.Evictions != 2 {
		t.Errorf("%+v, want only the evictions of owned entries", u)
	}
}

func TestNearAndStagedNeverEvictOwned(t *testing.T) {
	s, _ := openRoomy(t)
	for i := range 7 {
		put(t, s, sizedRef(i), sized(Owned, 1, 5000))
	}
	put(t, s, sizedRef(0), sized(Staged, 1, 2500))
	put(t, s, sizedRef(1), sized(Near, 1, 2500))
	put(t, s, sizedRef(2), sized(Near, 1, 2500)) // evicts the other near copy
	put(t, s, sizedRef(2), sized(Near, 2, 5000)) // evicts the staged copy
	put(t, s, sizedRef(3), sized(Staged, 1, 5000))
	put(t, s, sizedRef(3), sized(Staged, 2, 4000))
	put(t, s, sizedRef(4), sized(Staged, 1, 1000))
	before := s.Stats()
	put(t, s, sizedRef(3), sized(Staged, 3, 5000)) // evicts the other staged copy, not itself
	put(t, s, sizedRef(9), sized(Owned, 1, 5000))
	for _, kind := range []Kind{Near, Staged} {
		if _, err := s.Put(sizedRef(5), sized(kind, 1, Overhead+8)); !errors.Is(err, ErrFull) {
			t.Errorf("%s: %v", kind, err)
		}
	}
	st := s.Stats()
	if st.Owned.Entries != 8 || st.Bytes != roomy || st.Owned.Evictions != 0 || before.Staged.Entries != 2 {
		t.Errorf("%+v, before %+v", st, before)
	}
}

func TestErrFullChangesNothing(t *testing.T) {
	s, _ := openRoomy(t)
	for i := range 7 {
		put(t, s, sizedRef(i), sized(Owned, 1, 5000))
	}
	put(t, s, sizedRef(7), sized(Owned, 1, 1000))
	put(t, s, sizedRef(1), sized(Near, 1, 2000))
	put(t, s, sizedRef(2), sized(Staged, 1, 2000))
	if _, err := s.Put(sizedRef(1), sized(Near, 2, 5000)); !errors.Is(err, ErrFull) {
		t.Fatal(err)
	}
	if e, ok := s.Peek(sizedRef(1), Near); !ok || e.Version != 1 || !has(s, sizedRef(2), Staged) {
		t.Errorf("%+v, %v", e, ok)
	}
}

func TestEndedEntriesAreNotCountedAsEvicted(t *testing.T) {
	for name, end := range map[string]func(*Store, *handClock){
		"expired": func(_ *Store, c *handClock) { c.at = 2000 },
		"cleared": func(s *Store, _ *handClock) { clearEverywhere(s, 0, 1) },
	} {
		s, clock := openRoomy(t)
		for i := range 8 {
			e := sized(Owned, 50, 5000)
			e.Expires = 2000
			put(t, s, sizedRef(i), e)
		}
		end(s, clock)
		s.nextSearch.Store(int64(never)) // so eviction meets them
		e := sized(Owned, 1, 5000)
		e.Generation = 1
		put(t, s, sizedRef(100), e)
		if st := s.Stats(); s.Floor(0) != 0 || s.Evictions(0) != 0 || st.Owned.Evictions != 0 || st.Owned.Expirations+st.Owned.Cleared != 1 {
			t.Errorf("%s: floor %d, %+v", name, s.Floor(0), st)
		}
	}
}

// Each entry has a slot of its own.
func TestEvictionsOfASlot(t *testing.T) {
	s, _ := openRoomy(t)
	for i := range 20 {
		put(t, s, sizedRef(i), sized(Owned, 50, 5000))
	}
	for i := range 20 {
		ref := sizedRef(i)
		_, kept := s.Peek(ref, Owned)
		if count := s.Evictions(int(ref.Hash % Slots)); kept != (count == 0) {
			t.Errorf("entry %d is kept: %v, and its slot counts %d evictions", i, kept, count)
		}
	}
	if s.Stats().Owned.Evictions == 0 {
		t.Error("nothing was evicted")
	}
}

func TestBudgetHoldsUnderTenfoldWrites(t *testing.T) {
	const budget = 1 << 20
	s, _ := open(t, Config{Budget: budget, MaxValue: 2000})
	rnd := rand.New(rand.NewPCG(1, 1))
	written := 0
	for i := 0; written < 10*budget; i++ {
		e := Entry{Version: uint64(i + 1), Kind: Kind(rnd.IntN(kindCount)), Value: make([]byte, rnd.IntN(2001)), LeaseEnd: 1 << 40}
		r := Ref{Hash: mix(uint64(rnd.IntN(5000))), Key: "key"}
		written += len(e.Value) + len(r.Key) + Overhead
		if _, err := s.Put(r, e); err != nil && !errors.Is(err, ErrFull) {
			t.Fatal(err)
		}
		if i%16 == 0 {
			keepDecoded(s, r, e.Version, "decoded")
		}
		if i%64 == 0 {
			if st := s.Stats(); st.Bytes > budget || st.Bytes != st.Owned.Bytes+st.Near.Bytes+st.Staged.Bytes {
				t.Fatalf("%+v", st)
			}
		}
	}
	if st := s.Stats(); st.Owned.Evictions == 0 || st.Bytes < budget/2 {
		t.Errorf("%+v", st)
	}
}

// An entry with RaisesFloor that has ended before Put raises the floor like one that ended
// later: another member may still have the older, longer-lived entry.
func TestEndedEntryRaisesTheFloor(t *testing.T) {
	for _, late := range []bool{false, true} {
		at := time.Duration(100)
		s, err := New(Config{MaxValue: 1000, Budget: 4 * (Overhead + MaxKey + 1000), Clock: func() time.Duration { return at }})
		if err != nil {
			t.Fatal(err)
		}
		ref := Ref{Hash: 1, Key: "k"}
		if _, err := s.Put(ref, Entry{Version: 1, Value: []byte("old")}); err != nil {
			t.Fatal(err)
		}
		if late {
			at = 200
		}
		if _, err := s.Put(ref, Entry{Version: 2, Value: []byte("new"), RaisesFloor: true, Expires: 150}); err != nil {
			t.Fatal(err)
		}
		at = 200
		if _, ok := s.Peek(ref, Owned); ok || s.Floor(1) != 2 {
			t.Errorf("late %t: found %t, floor %d; want no entry and floor 2", late, ok, s.Floor(1))
		}
		s.Close()
	}
}

func TestNearAndStagedFitBesideTombstones(t *testing.T) {
	for _, kind := range []Kind{Near, Staged} {
		s, _ := openRoomy(t)
		put(t, s, sizedRef(0), Entry{Kind: Staged, Tombstone: true, Version: 1})
		for i := range 7 {
			put(t, s, sizedRef(i), sized(Owned, 1, 5000))
		}
		if _, err := s.Put(sizedRef(8), sized(kind, 1, 5000)); !errors.Is(err, ErrFull) {
			t.Errorf("%s: %v", kind, err)
		}
		put(t, s, sizedRef(8), sized(kind, 1, 5000-tombstoneBytes))
		if b := s.Stats().Bytes; b != roomy {
			t.Errorf("%s: %d bytes, want the whole budget of %d", kind, b, roomy)
		}
	}
}

func TestLastEnd(t *testing.T) {
	s, clock := openRoomy(t)
	found, late := sizedRef(0), sizedRef(1)
	e := sized(Owned, 1, 5000)
	e.Expires = 2000
	put(t, s, found, e)
	if end := s.LastEnd(int(found.Hash % Slots)); end != 0 {
		t.Errorf("an entry has ended at %v", end)
	}
	clock.at = 3000
	s.Peek(found, Owned)
	if _, err := s.Put(late, e); err != nil {
		t.Fatal(err)
	}
	for _, ref := range []Ref{found, late} {
		if end := s.LastEnd(int(ref.Hash % Slots)); end != e.Expires {
			t.Errorf("%s has ended at %v, want %v", ref.Key, end, e.Expires)
		}
	}
}
