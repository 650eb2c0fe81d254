package cache

import "testing"

func TestFind(t *testing.T) {
	s, _ := open(t, Config{})
	ref := Ref{Hash: 7, Cache: 1, Key: "k"}
	put(t, s, ref, Entry{Kind: Owned, Version: 3, Value: []byte("v")})
	var hit Hit
	if s.Find(Near, ref.Hash, ref.Cache, ref.Key, &hit) {
		t.Errorf("found a near copy that was never stored: %+v", hit)
	}
	if !s.Find(Owned, ref.Hash, ref.Cache, ref.Key, &hit) || string(hit.Value) != "v" || hit.Version != 3 {
		t.Errorf("found %+v, want version 3 of v", hit)
	}
	st := s.Stats()
	if got := [...]uint64{st.Owned.Hits, st.Owned.Misses, st.Near.Hits, st.Near.Misses, s.Hits()}; got != [...]uint64{1, 0, 0, 1, 1} {
		t.Errorf("counted %v, want one owned hit and one near miss", got)
	}
}

// A cleared entry leaves a tombstone, unless Forget has said that all members know of the clear.
// While Remember is on, Forget does nothing.
func TestForgetAndRemember(t *testing.T) {
	for _, remember := range []bool{false, true} {
		s, _ := open(t, Config{})
		ref := Ref{Hash: 7, Cache: 1, Key: "k"}
		put(t, s, ref, Entry{Kind: Owned, Version: 3, Value: []byte("v")})
		s.RaiseGeneration(ref.Cache, 1)
		s.Remember(remember)
		if forgot := s.Forget(ref.Cache, 1); forgot == remember {
			t.Errorf("after Remember(%v), Forget returned %v", remember, forgot)
		}
		if e, _ := s.Peek(ref, Owned); e.Tombstone != remember {
			t.Errorf("after Remember(%v), the cleared entry is %+v", remember, e)
		}
	}
}
