package cache

import "testing"

// withColdForms returns a store without a sweeper. Its entries 0 to 15 have forms of twice the allowance.
func withColdForms(t *testing.T) *Store {
	t.Helper()
	s, _ := open(t, Config{})
	s.Close()
	for i := range 17 {
		put(t, s, numbered(1, i), Entry{Version: 1, Value: []byte("v")})
	}
	if !s.WantsDecoded(numbered(1, 0), 1) || s.WantsDecoded(numbered(1, 0), 2) || s.WantsDecoded(numbered(1, 99), 1) {
		t.Error("a store without forms wants one for each value that it has, and no other")
	}
	for i := range 16 {
		s.KeepDecoded(numbered(1, i), 1, i, coldForms/8-formOverhead, false)
	}
	return s
}

func TestOnlyHotValuesAreDecodedOften(t *testing.T) {
	s, _ := open(t, Config{})
	s.Close() // no sweeper ticks
	r := numbered(1, 0)
	put(t, s, r, Entry{Version: 1, Value: []byte("v")})
	if s.IsDecodedOften(r, 1) {
		t.Error("the first read of a value makes it hot in an empty store")
	}
	if !s.IsDecodedOften(r, 1) || s.IsDecodedOften(r, 2) {
		t.Error("want a second read to make that version hot, and no other")
	}
	s.ticks.Add(2)
	if s.IsDecodedOften(r, 1) {
		t.Error("a value is still hot after two ticks")
	}
}

func TestOnlyHotValuesGetAForm(t *testing.T) {
	s, r := withColdForms(t), numbered(1, 16)
	if s.WantsDecoded(r, 1) {
		t.Error("the first read of a value makes it hot")
	}
	s.ticks.Add(2)
	if s.WantsDecoded(r, 1) {
		t.Error("a read after two ticks makes it hot")
	}
	s.ticks.Add(1)
	if !s.WantsDecoded(r, 1) {
		t.Error("a read in the next tick does not make it hot")
	}
	put(t, s, numbered(1, 1), Entry{Version: 2})
	if !s.WantsDecoded(numbered(1, 1), 2) {
		t.Error("a value with a form is cold after an overwrite")
	}
}

func TestColdFormsGo(t *testing.T) {
	for _, hot := range []int{2, 12} {
		s := withColdForms(t)
		for range 3 * coolTicks {
			for i := range hot {
				if h, _ := get(s, Owned, numbered(1, i)); h.Decoded != i {
					t.Fatalf("the hot value %d has lost its form", i)
				}
			}
			s.cool()
		}
		if got, want := s.allFormBytes(), int64(max(hot, 8)*coldForms/8); got != want {
			t.Errorf("with %d hot values, forms take %d bytes, want %d", hot, got, want)
		}
	}
}

func TestMeasuredFormsStayBesideColdOnes(t *testing.T) {
	s := withColdForms(t)
	for i := range 100 {
		put(t, s, numbered(2, i), Entry{Version: 1})
		s.KeepDecoded(numbered(2, i), 1, i, 0, true)
	}
	tickOften(s)
	if got, want := s.allFormBytes(), int64(coldForms+100*formOverhead); got != want {
		t.Errorf("the forms take %d bytes, want %d", got, want)
	}
}
