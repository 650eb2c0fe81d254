package cache

import (
	"slices"
	"testing"
)

func TestAppendKeys(t *testing.T) {
	s, clock := open(t, Config{})
	const slot, number = 5, 3
	for i, c := range []struct {
		key   string
		cache uint32
		e     Entry
	}{
		{"plain", number, Entry{Generation: 1}},
		{"tagged", number, Entry{Generation: 1, Tags: []uint64{8}, Expires: 3000}},
		{"of another cache", number + 1, Entry{Generation: 1}},
		{"near", number, Entry{Generation: 1, Kind: Near, LeaseEnd: 3000}},
		{"staged", number, Entry{Generation: 1, Kind: Staged}},
		{"deleted", number, Entry{Generation: 1, Tombstone: true}},
		{"negative", number, Entry{Generation: 1, Tombstone: true, Negative: true}},
		{"expired", number, Entry{Generation: 1, Expires: 2000}},
		{"cleared", number, Entry{}},
		{"invalidated", number, Entry{Generation: 1, Tags: []uint64{9}}},
	} {
		c.e.Version = 1
		put(t, s, Ref{Hash: uint64(i)*Slots + slot, Cache: c.cache, Key: c.key}, c.e)
	}
	twin := Ref{Hash: slot, Cache: number, Key: "with the hash of plain"}
	put(t, s, twin, Entry{Version: 1, Generation: 1})
	put(t, s, Ref{Hash: slot + 1, Cache: number, Key: "in another slot"}, Entry{Version: 1, Generation: 1})
	clock.at = 2000
	s.RaiseGeneration(number, 1)
	s.InvalidateTagIn(number, 9, 1)

	var got []string
	refs, examined := s.AppendKeys(nil, slot, number)
	if examined != 8 { // all but the near copy, the staged copy and the deletion
		t.Errorf("%d entries were examined", examined)
	}
	for _, r := range refs {
		got = append(got, r.Key)
		if found, _ := s.index[Owned].Load().find(s.probe(r.Hash), r.Hash, r.Cache, r.Key); found.touched() {
			t.Errorf("%q counts as used", r.Key)
		}
	}
	if slices.Sort(got); !slices.Equal(got, []string{"plain", "tagged", twin.Key}) {
		t.Errorf("listed: %q", got)
	}
	for _, unused := range []uint32{number + 2, MaxCaches + number} {
		if refs, examined := s.AppendKeys(nil, slot, unused); len(refs) > 0 || examined > 0 {
			t.Errorf("cache %d has %v among %d entries", unused, refs, examined)
		}
	}
}

func TestAppendKeysSkipsASlotWithoutKeysOfTheCache(t *testing.T) {
	s, _ := open(t, Config{})
	expect := func(when string, keys, work int) {
		t.Helper()
		if refs, examined := s.AppendKeys(nil, 0, 1); len(refs) != keys || examined != work {
			t.Errorf("%s: %d keys and %d examined, want %d and %d", when, len(refs), examined, keys, work)
		}
	}
	put(t, s, Ref{Hash: 1, Cache: 1, Key: "in another slot"}, Entry{Version: 1})
	put(t, s, Ref{Hash: 0, Cache: 2, Key: "of another cache"}, Entry{Version: 1})
	expect("at first", 0, 1)
	expect("again", 0, 0)
	put(t, s, Ref{Hash: Slots, Cache: 1, Key: "new"}, Entry{Version: 1})
	expect("with a key", 1, 2)
}
