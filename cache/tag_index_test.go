package cache

import (
	"slices"
	"testing"
)

func TestListingReadsOnlySlotsWithItsTag(t *testing.T) {
	s, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ref := Ref{Hash: 5, Key: "k"}
	if _, err := s.Put(ref, Entry{Version: 1, Tags: []uint64{7}}); err != nil {
		t.Fatal(err)
	}
	if s.caches.of(0).byTag.Load() != nil {
		t.Error("a cache that was never listed has an index")
	}
	examines := func(when string, tag uint64, want int) {
		t.Helper()
		if _, examined := s.AppendTagged(nil, 5, 0, tag, true); examined != want {
			t.Errorf("%s: examined %d entries, want %d", when, examined, want)
		}
		if named := slices.Contains(s.TaggedSlots(0, tag, true), 5); named && want == 0 {
			t.Errorf("%s: TaggedSlots names a slot without the tag", when)
		}
	}
	examines("the first listing", 8, 1)
	examines("the second", 8, 0)
	examines("the entry's tag", 7, 1)
	if _, err := s.Put(ref, Entry{Version: 2, Tags: []uint64{8}}); err != nil {
		t.Fatal(err)
	}
	examines("the tag that it has lost", 7, 0)
	examines("its new tag", 8, 1)
}
