//go:build long

package cache

import "testing"

// Each slot has 6 entries of cache 0. Cache 1 has an entry with its own tag in slot 0, and entries with another tag elsewhere.
func TestClearReadsOnlyTheSlotsThatItAffects(t *testing.T) {
	const tag, otherTag, perSlot = 7, 8, 6
	for name, tt := range map[string]struct {
		end                func(s *Store)
		wantLeft, wantRead int
	}{
		"a tag":                      {func(s *Store) { s.InvalidateTagIn(1, tag, 1) }, 10, perSlot + 1}, // and a tombstone
		"a tag of any cache":         {func(s *Store) { s.InvalidateTagIn(AnyCache, tag, 1) }, 10, perSlot + 1},
		"a tag that no entry has":    {func(s *Store) { s.InvalidateTagIn(1, 9, 1) }, 11, 0},
		"all tags":                   {func(s *Store) { s.InvalidateTagIn(1, AllTags, 1) }, 0, 11 * (perSlot + 1)},
		"all tags of all caches":     {func(s *Store) { s.InvalidateTagIn(AnyCache, AllTags, 1) }, 0, Slots*perSlot + 11},
		"a clear":                    {func(s *Store) { clearEverywhere(s, 1, 1) }, 0, 11 * (perSlot + 1)},
		"a clear of an unused cache": {func(s *Store) { clearEverywhere(s, 2, 1) }, 11, 0},
		"a cache with the same bit":  {func(s *Store) { clearEverywhere(s, 1+cacheFilterBits, 1) }, 11, 11 * (perSlot + 1)},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := New(Config{})
			if err != nil {
				t.Fatal(err)
			}
			s.Close() // ends the sweeper
			for hash := range uint64(Slots * perSlot) {
				put(t, s, Ref{Hash: Slots + hash}, Entry{Version: 1})
			}
			put(t, s, Ref{Hash: 0, Cache: 1}, Entry{Version: 1, Tags: []uint64{tag}})
			for hash := range uint64(10) {
				put(t, s, Ref{Hash: 1 + hash, Cache: 1}, Entry{Version: 1, Tags: []uint64{otherTag}})
			}
			s.FreeEnded(t.Context())
			tt.end(s)
			read := s.FreeEnded(t.Context())
			if left := s.Usage(1).Entries; left != tt.wantLeft || read != tt.wantRead {
				t.Errorf("%d entries are left, and %d were read; want %d and %d", left, read, tt.wantLeft, tt.wantRead)
			}
			if read := s.FreeEnded(t.Context()); read != 0 {
				t.Errorf("a second pass reads %d entries", read)
			}
		})
	}
}

// A cache that forgets its oldest tags ends entries whose own tags were never invalidated.
func TestForgottenTagsMakeSlotsDue(t *testing.T) {
	s, err := New(Config{Budget: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
	put(t, s, Ref{Hash: 1, Cache: 1}, Entry{Version: 1, Tags: []uint64{1}})
	s.FreeEnded(t.Context())
	for i := range uint64(s.tags.room + 1) {
		s.InvalidateTagIn(1, (i+1)*(64-cacheFilterBits), i+1) // none has the bit of tag 1
	}
	s.FreeEnded(t.Context())
	if left := s.Usage(1).Entries; left != 0 {
		t.Errorf("%d entries are left", left)
	}
}
