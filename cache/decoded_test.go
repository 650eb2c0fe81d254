package cache

import "testing"

// charged returns what entries and forms take of the budget.
func charged(s *Store) int64 { return s.budget - s.free.Load() }

func TestDecoded(t *testing.T) {
	s, clock := openRoomy(t)
	r := sizedRef(1)
	put(t, s, r, sized(Owned, 5, 5000))
	put(t, s, r, sized(Near, 5, 5000))
	decoded := func(kind Kind) any { h, _ := get(s, kind, r); return h.Decoded }
	keepDecoded(s, r, 4, "of another version")
	if decoded(Owned) != nil || charged(s) != 10_000 {
		t.Errorf("%v, %+v", decoded(Owned), s.Stats())
	}
	const value = 5000 - Overhead - 8
	for _, v := range []any{"first", "second"} {
		keepDecoded(s, r, 5, v)
		if decoded(Owned) != v || decoded(Near) != v || charged(s) != 10_000+2*value {
			t.Errorf("%v, %v, %+v", decoded(Owned), decoded(Near), s.Stats())
		}
	}
	keepDecoded(s, r, 5, nil)
	if decoded(Owned) != nil || charged(s) != 10_000 {
		t.Errorf("%v, %+v", decoded(Owned), s.Stats())
	}
	keepDecoded(s, r, 5, "again")
	put(t, s, r, sized(Owned, 6, 3000)) // removes the decoded value of the old entry
	if decoded(Owned) != nil || decoded(Near) != "again" || charged(s) != 8000+value {
		t.Errorf("%v, %v, %+v", decoded(Owned), decoded(Near), s.Stats())
	}
	put(t, s, r, Entry{Version: 7, Tombstone: true, Expires: 2000})
	keepDecoded(s, r, 7, "of a tombstone")
	keepDecoded(s, sizedRef(2), 7, "of nothing")
	clock.at = 2000
	keepDecoded(s, r, 7, "of an ended tombstone")
	if st := s.Stats(); st.Owned.Bytes > tombstoneBytes {
		t.Errorf("%+v", st)
	}
}

func TestDecodedNeedsRoom(t *testing.T) {
	s, _ := openRoomy(t)
	for i := range 8 {
		put(t, s, sizedRef(i), sized(Owned, 1, 5000))
	}
	keepDecoded(s, sizedRef(0), 1, "would cause the first eviction")
	if st := s.Stats(); st.DecodedBytes != 0 || st.Owned.Evictions != 0 {
		t.Errorf("%+v", st)
	}
	s.noteEviction(Owned)
	keepDecoded(s, sizedRef(0), 1, "decoded") // the oldest entry, which must not evict itself
	if h, ok := get(s, Owned, sizedRef(0)); !ok || h.Decoded != "decoded" {
		t.Errorf("%+v, %v", h, ok)
	}
	if has(s, sizedRef(1), Owned) || !has(s, sizedRef(2), Owned) || s.Floor(1) != 1 {
		t.Error("the evicted entry was not the least recently used one")
	}
	s.DropSlot(2, AllKinds)
	put(t, s, sizedRef(20), sized(Near, 1, 4000))
	keepDecoded(s, sizedRef(20), 1, "replaces the form that is beyond the share, and no entry")
	if h, ok := get(s, Near, sizedRef(20)); !ok || s.Stats().DecodedBytes != int64(len(h.Value)) || s.Stats().Owned.Evictions != 1 {
		t.Errorf("%+v, %v, %+v", h, ok, s.Stats())
	}
}

func TestDecodedFormsGiveWay(t *testing.T) {
	s, _ := openRoomy(t)
	const size = 2500 - formOverhead
	kept := func() (count int) {
		for i := range 100 {
			if h, _ := get(s, Owned, sizedRef(i)); h.Decoded != nil {
				count++
			}
		}
		return count
	}
	fill(t, s, 0, 0, 10)
	for i := range 10 {
		s.KeepDecoded(sizedRef(i), 1, i, size, false)
	}
	if got := charged(s); kept() != 10 || got != 35_000 {
		t.Errorf("%d forms in free memory, %d bytes", kept(), got)
	}
	fill(t, s, 0, 10, 25)
	for i := range 35 {
		s.KeepDecoded(sizedRef(i), 1, i, size, false)
	}
	if st := s.Stats(); kept() != 2 || st.Owned.Evictions != 0 {
		t.Errorf("%d forms in a full store, want an eighth of it: %+v", kept(), st)
	}
	s.KeepDecoded(sizedRef(0), 1, "too large", 1<<62, false)
	if st := s.Stats(); kept() != 2 || st.Owned.Evictions != 0 {
		t.Errorf("%d forms after one that cannot fit: %+v", kept(), st)
	}
}

// A form may take all free memory. It must not keep that when entries need it.
func TestHugeFormGivesWay(t *testing.T) {
	s, _ := openRoomy(t)
	fill(t, s, 0, 0, 1)
	s.KeepDecoded(sizedRef(0), 1, "huge", s.budget*9/10, false)
	if h, _ := get(s, Owned, sizedRef(0)); h.Decoded == nil {
		t.Fatal("the form is not kept in free memory")
	}
	fill(t, s, 0, 1, 19) // half of the budget
	if st := s.Stats(); st.Owned.Evictions != 0 {
		t.Errorf("the form has evicted %d of 20 entries", st.Owned.Evictions)
	}
}
