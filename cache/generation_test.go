package cache

import (
	"testing"
	"time"
)

// A clear may remove an entry that is newer than the copy of a member that has missed the
// clear. That older copy must not take its place, until all members have cleared (P3).
func TestClearedEverywhere(t *testing.T) {
	for _, everywhere := range []bool{false, true} {
		s, clock := open(t, Config{})
		here, there := inSlot(3, 0), inSlot(3, 1)
		put(t, s, here, Entry{Version: 20, Value: []byte("here")})
		put(t, s, there, Entry{Version: 20, Value: []byte("here")})
		staged := there
		put(t, s, staged, Entry{Kind: Staged, Version: 20})
		before := s.Digest(3, OwnedOnly)
		s.RaiseGeneration(0, 4)
		if everywhere && !s.ClearedEverywhere(0, 4) {
			t.Error("ClearedEverywhere returned false while no member was missing")
		}
		if _, ok := get(s, Owned, here); ok {
			t.Errorf("everywhere %v: a hit after the clear", everywhere)
		}
		if _, err := s.Put(here, Entry{Version: 10, Generation: 4}); err != nil {
			t.Fatal(err)
		}
		if _, ok := get(s, Owned, here); ok != everywhere {
			t.Errorf("everywhere %v: the older entry was stored: %v", everywhere, ok)
		}
		put(t, s, there, Entry{Version: 30, Generation: 4})
		if _, ok := get(s, Owned, there); !ok {
			t.Errorf("everywhere %v: the newer entry was not stored", everywhere)
		}
		if !everywhere && s.Digest(3, OwnedOnly) == before {
			t.Error("the digest did not change with the versions")
		}
		if has(s, staged, Staged) || s.Floor(3) != 0 {
			t.Errorf("everywhere %v: floor %d", everywhere, s.Floor(3))
		}
		clock.at += clearedFor + tombstoneStep
		s.DropSlot(3, StagedOnly)
		if e, ok := s.Peek(here, Owned); ok && e.Tombstone {
			t.Error("the tombstone of the cleared entry never ends")
		}
	}
}

// A clear while a member is missing leaves tombstones, which keep out that member's older
// entries.
func TestClearWhileAMemberIsMissing(t *testing.T) {
	s, clock := open(t, Config{})
	put(t, s, inSlot(3, 0), Entry{Version: 20, Value: []byte("here")})
	put(t, s, inSlot(4, 0), Entry{Version: 20, Value: []byte("here")})
	s.KeepDeletions(true)
	s.RaiseGeneration(0, 1)
	if s.ClearedEverywhere(0, 1) {
		t.Error("ClearedEverywhere returned true while a member was missing")
	}
	if e, ok := s.Peek(inSlot(3, 0), Owned); !ok || !e.Tombstone || e.Negative || e.Version != 20 {
		t.Errorf("the clear left %+v, %v; want a tombstone of version 20", e, ok)
	}
	if r, err := s.Put(inSlot(4, 0), Entry{Version: 10, Generation: 2}); r != Older || err != nil {
		t.Errorf("Put of an older entry = %v, %v; want Older", r, err)
	}
	put(t, s, inSlot(4, 0), Entry{Version: 30, Generation: 1, Value: []byte("new")})
	if e, ok := s.Peek(inSlot(4, 0), Owned); !ok || e.Tombstone {
		t.Errorf("after Put of a newer entry: %+v, %v", e, ok)
	}
	clock.at += clearedFor + tombstoneStep
	if s.AppendSlot(nil, 3, AllKinds) != nil || s.Floor(3) != 20 {
		t.Errorf("after the tombstone's end the floor is %d, want 20", s.Floor(3))
	}
}

// A newer entry does not remove such a tombstone: when both have ended, the floor has the
// tombstone's version.
func TestNewerEntryKeepsTheTombstone(t *testing.T) {
	for _, promoted := range []bool{false, true} {
		s, clock := open(t, Config{})
		s.KeepDeletions(true)
		put(t, s, inSlot(3, 0), Entry{Version: 20, Value: []byte("here")})
		s.RaiseGeneration(0, 1)
		e := Entry{Version: 30, Generation: 1, Value: []byte("new"), Expires: clock.at + 2*clearedFor}
		if promoted {
			s.Peek(inSlot(3, 0), Owned)
			e.Kind = Staged
		}
		put(t, s, inSlot(3, 0), e)
		if promoted {
			s.Promote(3)
		}
		clock.at += 2 * clearedFor
		if s.AppendSlot(nil, 3, AllKinds) != nil || s.Floor(3) != 20 {
			t.Errorf("promoted %v: after the end of both the floor is %d, want 20", promoted, s.Floor(3))
		}
	}
}

// The tombstone of a cleared entry is no Delete. But it counts as one if the key was deleted before,
// whether this store knew that or hears of it later.
func TestClearedIsNotDeleted(t *testing.T) {
	deletion := Entry{Tombstone: true, RaisesFloor: true, Version: 10, Expires: time.Hour}
	for name, c := range map[string]struct {
		then func(s *Store, ref Ref)
		want uint64
	}{
		"never deleted": {func(*Store, Ref) {}, 0},
		"heard later":   {func(s *Store, ref Ref) { s.Put(ref, deletion) }, 20},
		"staged": {func(s *Store, ref Ref) {
			staged := deletion
			staged.Kind = Staged
			put(t, s, ref, staged)
			s.Promote(3)
		}, 20},
		"deleted after it": {func(s *Store, ref Ref) {
			after := deletion
			after.Version = 30
			put(t, s, ref, after)
		}, 30},
	} {
		s, _ := open(t, Config{})
		ref := inSlot(3, 0)
		put(t, s, ref, Entry{Version: 20})
		s.RaiseGeneration(0, 1)
		if e, ok := s.Peek(ref, Owned); !ok || !e.Tombstone {
			t.Fatalf("%s: the clear has left %+v, %v; want a tombstone", name, e, ok)
		}
		c.then(s, ref)
		if got := lastDeletion(s, ref, nil); got != c.want {
			t.Errorf("%s: the deletion is %d, want %d", name, got, c.want)
		}
	}
	s, _ := open(t, Config{Budget: 4 * costOf(MaxKey, 1), MaxValue: 1}) // room for minTombstones
	put(t, s, inSlot(3, 0), deletion)
	put(t, s, inSlot(3, 0), Entry{Version: 20})
	for i := range minTombstones {
		put(t, s, inSlot(3, 1+i), Entry{Version: uint64(1 + i)})
	}
	s.RaiseGeneration(0, 1)
	if s.AppendSlot(nil, 3, OwnedOnly); lastDeletion(s, inSlot(3, 0), nil) != 20 || lastForgotten(s, 3) != 0 {
		t.Errorf("the deletion is %d, and %d was forgotten; want 20 and none", lastDeletion(s, inSlot(3, 0), nil), lastForgotten(s, 3))
	}
}

// A cleared entry that is evicted raises the floor.
func TestEvictionOfAClearedEntry(t *testing.T) {
	s, _ := open(t, Config{Budget: 4 * costOf(MaxKey, 300), MaxValue: 300})
	put(t, s, inSlot(3, 0), Entry{Version: 20, Value: make([]byte, 300)})
	s.RaiseGeneration(0, 1)
	for i := range 200 {
		put(t, s, inSlot(4, i), Entry{Version: uint64(100 + i), Generation: 1, Value: make([]byte, 300)})
	}
	if _, ok := s.Peek(inSlot(3, 0), Owned); ok || s.Floor(3) != 20 {
		t.Errorf("found %v, floor %d; want no entry and floor 20", ok, s.Floor(3))
	}
}
