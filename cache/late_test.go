package cache

import "testing"

func TestKeepExpired(t *testing.T) {
	for _, on := range []bool{true, false} {
		s, clock := open(t, Config{})
		ref := inSlot(77, 0)
		put(t, s, ref, Entry{Version: 10, Expires: 1500, Value: []byte("new")})
		s.KeepExpired(on)
		clock.at = 2000
		if _, err := s.Put(ref, Entry{Version: 9, Value: []byte("old")}); err != nil {
			t.Fatal(err)
		}
		if e, _ := s.Peek(ref, Owned); (string(e.Value) == "old") == on || s.Floor(77) != 0 {
			t.Errorf("with KeepExpired %v the key has %q, and the floor is %d", on, e.Value, s.Floor(77))
		}
		check(t, s)
	}
}

func TestKeepExpiredSparesTheFloor(t *testing.T) {
	s, clock := open(t, Config{})
	s.KeepExpired(true)
	inTime, tooLate := inSlot(77, 0), inSlot(77, 1)
	e := Entry{Version: 10, Expires: 1500, RaisesFloor: true, Value: []byte("new")}
	put(t, s, inTime, e)
	clock.at = 2000
	if result, err := s.Put(tooLate, e); result != Older || err != nil {
		t.Errorf("an expired value is put with %v, %v", result, err)
	}
	for _, ref := range []Ref{inTime, tooLate} {
		if e, _ := s.Peek(ref, Owned); !e.Tombstone || e.Version != 10 || s.Floor(77) != 0 {
			t.Errorf("the key has %+v, and the floor is %d", e, s.Floor(77))
		}
	}
	check(t, s)
}

func TestExpiryDoesNotRepeatAnOldDeletion(t *testing.T) {
	s, clock := open(t, Config{})
	s.KeepExpired(true)
	ref := inSlot(77, 0)
	put(t, s, ref, Entry{Version: 9, Expires: clearedFor, Tombstone: true, RaisesFloor: true})
	clock.at = 2 * clearedFor
	put(t, s, ref, Entry{Version: 10, Expires: clock.at + 1, Value: []byte("brief")})
	clock.at += 2
	if got := lastDeletion(s, ref, nil); got > 9 {
		t.Errorf("the key counts as deleted at version %d", got)
	}
}

func TestDropUpTo(t *testing.T) {
	s, _ := open(t, Config{})
	for i, kind := range []Kind{Owned, Near, Staged} {
		put(t, s, inSlot(77, i), Entry{Kind: kind, Version: 10, LeaseEnd: 1 << 40, Value: []byte("old")})
		put(t, s, inSlot(78, i), Entry{Kind: kind, Version: 11, LeaseEnd: 1 << 40, Value: []byte("new")})
	}
	if owned := s.DropUpTo(10); owned != 1 || s.Floor(5) != 10 {
		t.Errorf("%d owned values are dropped, and the floor is %d", owned, s.Floor(5))
	}
	if result, err := s.Put(inSlot(77, 0), Entry{Version: 10, Value: []byte("old")}); result != Older || err != nil {
		t.Errorf("an old value is put with %v, %v", result, err)
	}
	if old, kept := s.AppendSlot(nil, 77, AllKinds), s.AppendSlot(nil, 78, AllKinds); len(old) != 0 || len(kept) != 3 {
		t.Errorf("%d old and %d new values are left", len(old), len(kept))
	}
	check(t, s)
}
