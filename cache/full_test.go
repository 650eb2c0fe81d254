package cache

import "testing"

// decode does what a node does after it has decoded a value of a known size.
func decode(s *Store, ref Ref, size int64) {
	if s.HasRoomForDecoded(ref, 1) || s.WantsDecoded(ref, 1) {
		s.KeepDecoded(ref, 1, "decoded", size-formOverhead, true)
	}
}

func hasForm(s *Store, ref Ref) bool {
	h, _ := get(s, Owned, ref)
	return h.Decoded != nil
}

// tickOften does what the sweeper does in several seconds.
func tickOften(s *Store) {
	for range 3 * coolTicks {
		s.noteRoom()
		s.cool()
	}
}

const (
	formSize  = 1 << 20
	entrySize = 256 << 10
	allRoom   = DefaultBudget / entrySize // in entries
)

// withFormsInAllRoom returns a store without a sweeper. Entries take a quarter, and their unread forms the rest.
// Its heap has no limit, so only the budget decides about forms.
func withFormsInAllRoom(t *testing.T) *Store {
	t.Helper()
	s, _ := open(t, Config{})
	s.Close()
	keepAllHot(t, s)
	putLarge(t, s, Owned, 0, allRoom/4)
	for i := range allRoom / 4 {
		decode(s, numbered(1, i), formSize)
	}
	tickOften(s)
	if st := s.Stats(); st.DecodedBytes != DefaultBudget/4*3 || st.Bytes != DefaultBudget/4 {
		t.Fatalf("the forms do not have all free memory, or count as entries: %+v", st)
	}
	return s
}

var largeValue = make([]byte, entrySize)

func putLarge(t *testing.T, s *Store, kind Kind, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		ref := numbered(1, i)
		put(t, s, ref, Entry{Kind: kind, Version: 1, LeaseEnd: 1 << 40, Value: largeValue[:entrySize-Overhead-len(ref.Key)]})
	}
}

func TestEntriesTakeAllRoomBack(t *testing.T) {
	for kind := range Kind(kindCount) {
		s := withFormsInAllRoom(t)
		for i := allRoom / 4; i < allRoom; i++ {
			putLarge(t, s, kind, i, i+1)
			decode(s, numbered(1, 0), formSize) // it is hot
		}
		st := s.Stats()
		if st.Bytes != DefaultBudget || st.DecodedBytes != 0 || st.Owned.Evictions+st.Near.Evictions+st.Staged.Evictions != 0 {
			t.Errorf("%s entries that just fit: %+v", kind, st)
		}
	}
}

func TestTombstonesTakeRoomBack(t *testing.T) {
	for _, kind := range []Kind{Owned, Staged} {
		s := withFormsInAllRoom(t)
		put(t, s, numbered(2, 0), Entry{Kind: kind, Version: 1, Tombstone: true})
		if st := s.Stats(); st.Tombstones != 1 || st.Owned.Evictions != 0 || st.DecodedBytes != DefaultBudget/4*3-formSize {
			t.Errorf("%s: %+v", kind, st)
		}
	}
}

func TestHotValueDisplacesColdForms(t *testing.T) {
	s, last := withFormsInAllRoom(t), numbered(1, allRoom/4-1)
	decode(s, last, formSize)
	if hasForm(s, last) {
		t.Error("a cold value has displaced a form")
	}
	decode(s, last, formSize)
	if !hasForm(s, last) || s.Stats().Owned.Evictions != 0 {
		t.Errorf("a hot value has no form, or has evicted: %+v", s.Stats())
	}
}

func TestFullStoreKeepsHotForms(t *testing.T) {
	const hot = DefaultBudget / decodedShare / formSize
	for _, kind := range []Kind{Owned, Near} {
		s := withFormsInAllRoom(t)
		readHot := func() (kept int) {
			for i := range hot {
				if hasForm(s, numbered(1, i)) {
					kept++
				} else {
					decode(s, numbered(1, i), formSize)
				}
			}
			return kept
		}
		for i := allRoom / 4; i < 2*allRoom; i++ {
			putLarge(t, s, kind, i, i+1)
			readHot()
		}
		s.noteRoom()
		st := s.Stats()
		if kept := readHot(); kept != hot || st.Bytes < DefaultBudget-formSize || kind == Near && st.Owned.Evictions != 0 {
			t.Errorf("full of %s entries: %d of %d hot forms, %+v", kind, kept, hot, st)
		}

		for i := allRoom; i < 2*allRoom; i++ {
			s.Drop(numbered(1, i), AllKinds)
		}
		s.noteRoom()
		if st := s.Stats(); s.isFull() || st.Bytes > DefaultBudget/2 {
			t.Errorf("after the %s entries have gone: %+v", kind, st)
		}
	}
}

func TestColdFormsLeaveAFullStore(t *testing.T) {
	s := withFormsInAllRoom(t)
	s.noteEviction(Owned)
	for range 3 * coolTicks {
		s.cool()
	}
	if got := s.Stats().DecodedBytes; got != coldForms {
		t.Errorf("the forms take %d bytes, want %d", got, coldForms)
	}
}

// The entries would fit, but not beside the share that forms have had since one burst.
func TestFormsDoNotKeepAStoreFull(t *testing.T) {
	s, _ := open(t, Config{})
	s.Close() // the test is the sweeper
	keepAllHot(t, s)
	live := allRoom * 92 / 100
	tick := func() {
		for i := range live {
			if !has(s, numbered(1, i), Owned) {
				putLarge(t, s, Owned, i, i+1)
			}
		}
		for i := range 32 {
			if !hasForm(s, numbered(1, i)) {
				decode(s, numbered(1, i), formSize)
			}
		}
		s.noteRoom()
		s.cool()
	}
	putLarge(t, s, Owned, live, live+allRoom+1)
	for i := range allRoom + 1 {
		s.Drop(numbered(1, live+i), AllKinds)
	}
	if tick(); !s.isFull() {
		t.Fatal("the burst has not filled the store")
	}
	for range fullTicks {
		tick()
	}
	before := s.Stats().Owned.Evictions
	tick()
	if evicted := s.Stats().Owned.Evictions - before; s.isFull() || evicted > 0 {
		t.Errorf("the store is full: %v, and has evicted %d entries in the last tick", s.isFull(), evicted)
	}
}
