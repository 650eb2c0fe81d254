//go:build long

package cache

import (
	"strconv"
	"testing"
	"time"
)

// Deletes of unknown keys must not evict entries in use.
func TestDeletesOfUnknownKeysEvictNothing(t *testing.T) {
	const sessions, deletes = 20_000, 400_000
	s, _ := open(t, Config{Budget: 8 << 20, MaxValue: 1 << 10})
	session := func(i int) Ref { return Ref{Hash: mix(uint64(i)), Key: "session " + strconv.Itoa(i)} }
	for i := range sessions {
		put(t, s, session(i), Entry{Version: uint64(i + 1), Value: make([]byte, 100)})
	}
	if st := s.Stats(); st.Owned.Evictions != 0 || st.Bytes < 5_000_000 {
		t.Fatalf("the store should be two thirds full: %+v", st)
	}
	before := s.Stats().Bytes
	unknown := func(i int) Ref { return Ref{Hash: mix(uint64(sessions + i)), Key: "unknown " + strconv.Itoa(i)} }
	put(t, s, unknown(0), Entry{Version: sessions + 1, Tombstone: true, Expires: time.Hour})
	if cost := s.Stats().Bytes - before; cost != 24 {
		t.Errorf("a delete of an unknown key costs %d bytes, want 24", cost)
	}
	for i := range deletes {
		put(t, s, unknown(i), Entry{Version: uint64(sessions + 2 + i), Tombstone: true, Expires: time.Hour})
	}
	for i := range sessions {
		if !has(s, session(i), Owned) {
			t.Fatalf("session %d is gone after %d deletes: %+v", i, deletes, s.Stats())
		}
	}
	if st := s.Stats(); st.Bytes-before > st.Budget/tombstoneShare || st.Tombstones == 0 {
		t.Errorf("deletions take %d of %d bytes, want at most one in %d", st.Bytes-before, st.Budget, tombstoneShare)
	}
}

// A deletion that the store must forget early raises the floor, so that nothing older comes
// back unnoticed.
func TestTooManyDeletionsRaiseTheFloor(t *testing.T) {
	s, _ := open(t, oneShard(roomy, 5000))
	for i := range minTombstones {
		put(t, s, inSlot(3, i), Entry{Version: uint64(10 + i), Tombstone: true, Expires: time.Hour})
	}
	if s.Floor(3) != 0 {
		t.Errorf("the floor is %d while all deletions are remembered", s.Floor(3))
	}
	put(t, s, inSlot(3, 8), Entry{Version: 50, Tombstone: true, Expires: time.Hour})
	if s.Floor(3) != 10 || has(s, inSlot(3, 0), Owned) {
		t.Errorf("the floor is %d, want that of the oldest deletion, 10", s.Floor(3))
	}
	put(t, s, inSlot(3, 9), Entry{Version: 5, Tombstone: true, Expires: time.Hour})
	put(t, s, inSlot(3, 0), Entry{Version: 12, Value: []byte("v")})
	if got := len(s.AppendSlot(nil, 3, OwnedOnly)); got != minTombstones+1 || s.Floor(3) != 10 {
		t.Errorf("%d entries and deletions, floor %d", got, s.Floor(3))
	}
}

// A deletion needs only the hash of a key. It removes older entries that came before it and
// refuses those that come later.
func TestDeletionByHash(t *testing.T) {
	for _, first := range []bool{false, true} {
		s, _ := open(t, Config{})
		older, newer := inSlot(3, 0), inSlot(3, 1)
		deletion := func(r Ref) {
			if _, err := s.Put(Ref{Hash: r.Hash}, Entry{Version: 20, Tombstone: true, Expires: time.Hour}); err != nil {
				t.Fatal(err)
			}
		}
		if first {
			deletion(older)
			deletion(newer)
		}
		if _, err := s.Put(older, Entry{Version: 10}); err != nil {
			t.Fatal(err)
		}
		put(t, s, newer, Entry{Version: 30})
		if !first {
			deletion(older)
			deletion(newer)
		}
		if _, ok := get(s, Owned, older); ok {
			t.Errorf("deletion first %v: the older entry is still there", first)
		}
		if _, ok := get(s, Owned, newer); !ok {
			t.Errorf("deletion first %v: the newer entry is gone", first)
		}
		if got := s.Digest(3, OwnedOnly).Count; got != 3 {
			t.Errorf("deletion first %v: %d entries and deletions, want 3", first, got)
		}
	}
}

// A tombstone whose end is too far ahead ends early, and then raises the floor.
func TestLongDeletions(t *testing.T) {
	s, clock := open(t, Config{})
	put(t, s, inSlot(3, 0), Entry{Version: 20, Tombstone: true, Expires: 1000 * time.Hour})
	clock.at += longestTombstone - tombstoneStep
	if _, ok := s.Peek(inSlot(3, 0), Owned); !ok {
		t.Error("the tombstone ended too early")
	}
	clock.at += 2 * tombstoneStep
	if _, ok := s.Peek(inSlot(3, 0), Owned); ok || s.Floor(3) != 20 {
		t.Errorf("after its end the tombstone is there: %v; the floor is %d, want 20", ok, s.Floor(3))
	}
}
