package cache

import (
	"fmt"
	"testing"
	"time"
)

// An entry ends when one of its tags is invalidated at its version or later.
func TestInvalidateTag(t *testing.T) {
	s, _ := open(t, Config{})
	for _, kind := range []Kind{Owned, Near, Staged} {
		for i, tags := range [][]uint64{nil, {7}, {8, 7}} {
			put(t, s, Ref{Hash: uint64(i), Key: fmt.Sprint(i)}, Entry{Kind: kind, Version: 10, Tags: tags, Value: []byte("v"), LeaseEnd: time.Hour})
		}
	}
	found := func() (list [3]bool) {
		for i := range list {
			var hit Hit
			list[i] = s.Get(Owned, uint64(i), 0, fmt.Sprint(i), &hit)
			var near Hit
			if s.Get(Near, uint64(i), 0, fmt.Sprint(i), &near) != list[i] {
				t.Errorf("%d: the near copy differs from the owned entry", i)
			}
		}
		return list
	}
	for _, step := range []struct {
		tag, version uint64
		news         bool
		want         [3]bool
	}{
		{7, 9, true, [3]bool{true, true, true}},
		{7, 8, false, [3]bool{true, true, true}},
		{8, 10, true, [3]bool{true, true, false}},
		{AllTags, 9, true, [3]bool{true, true, false}},
		{AllTags, 11, true, [3]bool{true, false, false}},
		{7, 11, false, [3]bool{true, false, false}},
	} {
		if news := s.InvalidateTagIn(AnyCache, step.tag, step.version); news != step.news {
			t.Errorf("%+v: news is %t", step, news)
		}
		if got := found(); got != step.want {
			t.Errorf("%+v: found %v", step, got)
		}
	}
	if r, err := s.Put(Ref{Hash: 9, Key: "late"}, Entry{Version: 11, Tags: []uint64{7}}); r != Older || err != nil {
		t.Errorf("an entry that ended before it came: %v, %v", r, err)
	}
	if got := len(s.AppendSlot(nil, 1, AllKinds)); got != 1 { // the tombstone of what had ended
		t.Errorf("%d entries are left in the slot", got)
	}
}

// A store forgets the oldest tags first. Then everything tagged that is as old has ended.
func TestTooManyTags(t *testing.T) {
	s, _ := open(t, Config{Budget: 8 << 20})
	const tags = 2 * MaxTags
	for i := range uint64(tags) {
		s.InvalidateTagIn(AnyCache, i+1, 1000+i)
	}
	list := s.AppendTagWatermarks(nil, 0)
	if len(list) != 1 || list[0].Version >= 1000+tags-MaxTags {
		t.Fatalf("the watermarks are %+v, want one below the newest %d tags", list, MaxTags)
	}
	for i := range uint64(tags) {
		if v := s.TagVersionIn(AnyCache, i+1); v < 1000+i {
			t.Fatalf("tag %d counts up to %d, want %d at least", i+1, v, 1000+i)
		}
	}
	if v := s.TagVersionIn(AnyCache, tags+1); v == 0 || v > list[0].Version {
		t.Errorf("a tag that was never invalidated counts up to %d, want 1 to %d", v, list[0].Version)
	}
}

// Another member may send a lower version for all tags, while there is no room for more.
func TestAllTagsWithoutRoom(t *testing.T) {
	s, _ := open(t, Config{})
	for i := range uint64(MaxTags) {
		s.InvalidateTagIn(AnyCache, i+1, 1001+i)
	}
	s.InvalidateTagIn(AnyCache, AllTags, 5)
	for i := range uint64(MaxTags) {
		if v := s.TagVersionIn(AnyCache, i+1); v < 1001+i {
			t.Fatalf("tag %d counts up to %d, want %d", i+1, v, 1001+i)
		}
	}
}

// A slot remembers the newest version that it no longer has: evicted, expired or dropped.
func TestForgotten(t *testing.T) {
	for name, end := range map[string]func(*Store, *handClock, Ref){
		"expired": func(s *Store, c *handClock, _ Ref) { c.at += time.Hour },
		"dropped": func(s *Store, _ *handClock, ref Ref) { s.Drop(ref, AllKinds) },
		"cleared": func(s *Store, _ *handClock, _ Ref) { clearEverywhere(s, 0, 5) },
		"slot dropped": func(s *Store, _ *handClock, _ Ref) {
			s.DropSlot(1, AllKinds)
		},
	} {
		s, c := open(t, Config{})
		ref := Ref{Hash: 1, Key: "k"}
		put(t, s, ref, Entry{Version: 7, Expires: c.at + time.Minute})
		if v := s.Forgotten(1); v != 0 {
			t.Errorf("%s: forgotten is %d at first", name, v)
		}
		end(s, c, ref)
		if has(s, ref, Owned) || s.Forgotten(1) != 7 {
			t.Errorf("%s: forgotten is %d, want 7", name, s.Forgotten(1))
		}
	}
}

// A deletion is known as long as its tombstone, also under a new value. One that was forgotten too
// early counts for all keys without a value.
func TestDeleted(t *testing.T) {
	s, c := open(t, Config{Budget: 4 * costOf(MaxKey, 1), MaxValue: 1}) // room for minTombstones
	key := func(i int) Ref { return Ref{Hash: uint64(i) * Slots, Key: fmt.Sprint(i)} }
	deletion := func(version uint64) Entry {
		return Entry{Tombstone: true, RaisesFloor: true, Version: version, Expires: c.at + time.Hour}
	}
	put(t, s, key(1), deletion(7))
	put(t, s, key(1), Entry{Version: 9})
	if got := [2]uint64{lastDeletion(s, key(1), nil), lastDeletion(s, key(2), nil)}; got != [2]uint64{7, 0} {
		t.Errorf("deletions are %v, want 7 and none", got)
	}
	s.Drop(key(1), AllKinds) // as when a newer value does not fit
	if got := lastDeletion(s, key(1), nil); got != 7 {
		t.Errorf("without its value, the key's deletion is %d, want 7", got)
	}
	put(t, s, key(1), Entry{Version: 9})
	s.InvalidateTagIn(AnyCache, 5, 8)
	if got := lastDeletion(s, key(1), []uint64{5}); got != 8 {
		t.Errorf("with a tag that was invalidated later: %d, want 8", got)
	}
	for i := range s.maxTombstones {
		put(t, s, key(10+i), deletion(uint64(20+i)))
	}
	if got := [3]uint64{lastDeletion(s, key(1), nil), lastDeletion(s, key(2), nil), lastForgotten(s, 0)}; got != [3]uint64{0, 7, 7} {
		t.Errorf("deletions are %v, want none for the key with a value, and 7 for the one without", got)
	}
	put(t, s, key(2), Entry{Tombstone: true, Negative: true, Version: 90, Expires: c.at + time.Hour})
	if got := lastDeletion(s, key(2), nil); got != 7 {
		t.Errorf("the deletion is %d when a loader has found nothing, want 7 as before", got)
	}
	s.RaiseWatermarks(0, []Watermark{{AnyCache, 99}}) // another member has forgotten that one
	if got := [2]uint64{lastDeletion(s, key(1), nil), lastDeletion(s, key(10), nil)}; got != [2]uint64{0, 99} {
		t.Errorf("deletions are %v, want none for the key with a value, and 99 for the one with an older tombstone", got)
	}
}
