package cache

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"
)

var ref = Ref{Hash: 7<<32 | 5, Cache: 3, Key: "key"}

func TestNewRefuses(t *testing.T) {
	least := int64(minPerShard * (Overhead + MaxKey + 1000))
	for _, c := range []struct {
		name string
		cfg  Config
		want string // in the error; empty: none
	}{
		{"the zero Config", Config{}, ""},
		{"a budget for one shard", Config{Budget: least, MaxValue: 1000}, ""},
		{"a budget for less", Config{Budget: least - 1, MaxValue: 1000}, "at least 20960"},
		{"a negative budget", Config{Budget: -1}, "Budget is -1"},
		{"a negative limit", Config{MaxValue: -5}, "MaxValue is -5"},
		{"a limit above the maximum", Config{Budget: 1 << 40, MaxValue: maxSize + 1}, "from 1 to 1073741824"},
	} {
		s, err := New(c.cfg)
		switch {
		case c.want == "" && err != nil, c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v", c.name, err)
		case err == nil:
			s.Close()
			s.Close() // a second Close does no harm
		}
	}
}

func TestShards(t *testing.T) {
	for _, c := range []struct {
		budget int64
		value  int
		want   int
	}{
		{0, 0, 32}, // 64 shards would have room for just under four values each
		{256 << 20, 1000, 256},
		{1 << 30, 0, 128},
		{20960, 1000, 1},
		{2*20960 - 1, 1000, 1},
		{2 * 20960, 1000, 2},
	} {
		s, _ := open(t, Config{Budget: c.budget, MaxValue: c.value})
		if got := s.Stats().Shards; got != c.want {
			t.Errorf("Budget %d, MaxValue %d: %d shards, want %d", c.budget, c.value, got, c.want)
		}
	}
}

func TestPut(t *testing.T) {
	value := func(version uint64) Entry { return Entry{Version: version, Value: []byte("v")} }
	with := func(e Entry, f func(*Entry)) Entry { f(&e); return e }
	for _, c := range []struct {
		name        string
		first, then Entry
		pass        time.Duration // between the two calls
		raise       uint64        // the generation, between the two
		want        Result
		left        uint64 // version at the end; 0 means none
	}{
		{name: "newer", first: value(5), then: value(6), want: Stored, left: 6},
		{name: "same version", first: value(5), then: value(5), want: Older, left: 5},
		{name: "older", first: value(5), then: value(4), want: Older, left: 5},
		{name: "older than a tombstone", first: Entry{Version: 5, Tombstone: true, Expires: 2000}, then: value(4), want: Older, left: 5},
		{name: "newer than a tombstone", first: Entry{Version: 5, Tombstone: true, Expires: 2000}, then: value(6), want: Stored, left: 6},
		{
			name: "older than an expired entry", first: with(value(5), func(e *Entry) { e.Expires = 1100 }), then: value(4),
			pass: 100, want: Stored, left: 4,
		},
		{
			name: "older than an entry about to expire", first: with(value(5), func(e *Entry) { e.Expires = 1101 }), then: value(4),
			pass: 100, want: Older, left: 5,
		},
		{
			name: "older than a cleared entry", first: value(5), then: with(value(4), func(e *Entry) { e.Generation = 1 }),
			raise: 1, want: Stored, left: 4,
		},
		{name: "newer, of an old generation", first: with(value(5), func(e *Entry) { e.Generation = 1 }), then: value(6), raise: 1, want: Older, left: 5},
		{name: "newer, of a future generation", first: value(5), then: with(value(6), func(e *Entry) { e.Generation = 9 }), want: Stored, left: 6},
		{name: "newer, but expired", first: value(5), then: with(value(6), func(e *Entry) { e.Expires = 1000 }), want: Older, left: 0},
		{name: "older, and expired", first: value(5), then: with(value(4), func(e *Entry) { e.Expires = 1000 }), want: Older, left: 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, clock := open(t, Config{})
			put(t, s, ref, c.first)
			clock.at += c.pass
			clearEverywhere(s, ref.Cache, c.raise)
			if got, err := s.Put(ref, c.then); got != c.want || err != nil {
				t.Errorf("Put = %d, %v; want %d", got, err, c.want)
			}
			if e, ok := s.Peek(ref, Owned); ok != (c.left != 0) || e.Version != c.left {
				t.Errorf("version %d is left (%v), want %d", e.Version, ok, c.left)
			}
			if f := s.Floor(5); f != 0 {
				t.Errorf("the floor rose to %d", f)
			}
		})
	}
}

func TestPutRefuses(t *testing.T) {
	s, _ := open(t, Config{Budget: 1 << 20, MaxValue: 10})
	for _, c := range []struct {
		name string
		ref  Ref
		e    Entry
		is   error
		says string
	}{
		{"a long value", ref, Entry{Version: 2, Value: make([]byte, 11)}, ErrTooLarge, "value of 11 bytes is over the limit of 10"},
		{"a long key", Ref{Key: strings.Repeat("k", MaxKey+1)}, Entry{Version: 2}, ErrTooLarge, "key of 4097 bytes is over the limit of 4096"},
		{"an unknown kind", ref, Entry{Version: 2, Kind: 3}, nil, "kind is 3"},
		{"an unknown cache", Ref{Cache: MaxCaches}, Entry{Version: 2}, nil, "65536"},
	} {
		if _, err := s.Put(c.ref, c.e); err == nil || c.is != nil && !errors.Is(err, c.is) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	put(t, s, Ref{Key: strings.Repeat("k", MaxKey), Cache: MaxCaches - 1}, Entry{Version: 1, Value: make([]byte, 10)})
	s.RaiseGeneration(MaxCaches, 1) // is ignored
	if _, ok := get(s, Owned, Ref{0, MaxCaches, ""}); ok {
		t.Error("a hit in a cache with an impossible number")
	}
	if _, ok := s.Peek(ref, 7); ok {
		t.Error("an entry of an impossible kind")
	}
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

func TestDrop(t *testing.T) {
	s, clock := open(t, Config{})
	put(t, s, ref, Entry{Version: 1})
	put(t, s, ref, Entry{Kind: Near, Version: 1, LeaseEnd: 2000})
	put(t, s, ref, Entry{Kind: Staged, Version: 1})
	if !s.Drop(ref, NearOnly|StagedOnly) || has(s, ref, Near) || has(s, ref, Staged) || !has(s, ref, Owned) {
		t.Error("Drop did not remove the near and the staged entry alone")
	}
	if s.Drop(ref, NearOnly) {
		t.Error("Drop removed the near entry twice")
	}
	put(t, s, ref, Entry{Kind: Staged, Tombstone: true, Version: 2, Expires: time.Hour})
	put(t, s, ref, Entry{Kind: Staged, Version: 3})
	if !s.Drop(ref, StagedOnly) || s.Digest(5, StagedOnly).Count != 1 {
		t.Error("with a staged value, Drop removed the tombstone that it had replaced")
	}
	if !s.Drop(Ref{Hash: ref.Hash}, StagedOnly) || s.Digest(5, StagedOnly).Count != 0 {
		t.Error("Drop did not remove a staged tombstone")
	}
	put(t, s, ref, Entry{Version: 2, Expires: 1500})
	clock.at = 1500
	if s.Drop(ref, AllKinds) {
		t.Error("Drop reported an expired entry as live")
	}
	if st := s.Stats(); st.Bytes != 0 || s.Floor(5) != 0 {
		t.Errorf("%+v, floor %d", st, s.Floor(5))
	}
}

// TestConcurrently runs all calls at once, for the race detector and for check. A value
// must always belong to its key and version, and to the current generation after
// RaiseGeneration.
func TestConcurrently(t *testing.T) {
	s, err := New(Config{Budget: 64 << 10, MaxValue: 500})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const keys, rounds = 300, 4000
	text := func(i int, version uint64) string { return fmt.Sprintf("%d at %d", i, version) }
	at := func(i int) Ref { return Ref{Hash: mix(uint64(i / 2)), Cache: uint32(i % 3), Key: fmt.Sprint(i)} }
	var wg sync.WaitGroup
	for g := range uint64(8) {
		wg.Go(func() {
			rnd := rand.New(rand.NewPCG(g, g))
			var items []Item
			for n := range uint64(rounds) {
				i := rnd.IntN(keys)
				r, slot, kind := at(i), int(at(i).Hash%Slots), Kind(rnd.IntN(kindCount))
				switch rnd.IntN(12) {
				case 0, 1, 2:
					v := n*8 + g + 1
					e := Entry{Kind: kind, Version: v, Value: []byte(text(i, v)), Generation: v, LeaseEnd: time.Hour}
					if rnd.IntN(4) == 0 {
						e.Expires = s.clock() + time.Microsecond
					}
					_, _ = s.Put(r, e) // may be full
				case 3, 4, 5:
					if h, ok := get(s, kind, r); ok {
						if string(h.Value) != text(i, h.Version) || h.Decoded != nil && h.Decoded != h.Version {
							t.Errorf("key %d: %q, %v at %d", i, h.Value, h.Decoded, h.Version)
						}
						keepDecoded(s, r, h.Version, h.Version)
					}
				case 6:
					if e, ok := s.Peek(r, kind); ok && !e.Tombstone && string(e.Value) != text(i, e.Version) {
						t.Errorf("key %d: %+v", i, e)
					}
				case 7:
					s.Drop(r, 1<<kind)
				case 8:
					s.DropSlot(slot, 1<<kind)
				case 9:
					s.Promote(slot)
				case 10:
					items = s.AppendSlot(items[:0], slot, AllKinds)
					s.Digest(slot, AllKinds)
					s.RaiseFloors(slot, Floors{Rest: n})
				case 11:
					// The generations are the versions, which rise with the rounds.
					s.RaiseGeneration(r.Cache, n*4)
					if e, ok := s.Peek(r, kind); ok && !e.Tombstone && e.Generation < n*4 {
						t.Errorf("key %d: Peek returned generation %d after RaiseGeneration(%d)", i, e.Generation, n*4)
					}
					s.ClearedEverywhere(r.Cache, n*4)
					s.sweepSlot(slot)
					s.Stats()
				}
			}
		})
	}
	wg.Wait()
	check(t, s)
}
