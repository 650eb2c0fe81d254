package cache

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// The listing of a slot is the reference. The first tally comes when the slot has entries already.
func TestTallyAgreesWithTheKeys(t *testing.T) {
	s, clock := open(t, Config{})
	r, generation := rand.New(rand.NewPCG(1, 2)), uint64(0)
	for step := range uint64(5000) {
		key, number := r.Uint64N(40), r.Uint32N(2)
		ref := Ref{Hash: (key*2+uint64(number))*Slots + key%3, Cache: number, Key: fmt.Sprint(key)}
		e := Entry{Kind: Kind(r.IntN(5) % kindCount), Version: step + 1, Generation: generation, LeaseEnd: clock.at + time.Second}
		if r.IntN(2) == 0 {
			e.Expires = clock.at + time.Duration(1+r.IntN(200))*time.Millisecond
		}
		switch clock.at += time.Millisecond; r.IntN(100) {
		case 0:
			generation++
			s.RaiseGeneration(0, generation)
			s.RaiseGeneration(1, generation)
		case 1:
			s.Promote(int(key % 3))
		case 2:
			s.DropSlot(int(key%3), OwnedOnly)
		case 3, 4, 5:
			e.Tombstone, e.Negative = true, true
			fallthrough
		default:
			if _, err := s.Put(ref, e); err != nil {
				t.Fatal(err)
			}
		}
		if step < 100 {
			continue
		}
		var got [3]Tally
		var want Tally
		slot := r.IntN(3)
		s.Tally(got[:], slot, []uint32{1, 2, MaxCaches}, true)
		for _, item := range s.AppendSlot(nil, slot, OwnedOnly) {
			e := item.Entry
			if item.Ref.Cache != 1 || e.Tombstone {
				continue
			}
			if want.Keys++; e.Expires != 0 {
				want.Expiring, want.Left = want.Expiring+1, want.Left+float64((e.Expires-clock.at).Milliseconds())
			}
		}
		if refs, _ := s.AppendKeys(nil, slot, 1); got != [3]Tally{want} || len(refs) != want.Keys {
			t.Fatalf("step %d: %v and %d keys listed, want %v", step, got, len(refs), want)
		}
	}
}

func TestTallyNeedsNoSweepAfterAClear(t *testing.T) {
	s, clock := open(t, Config{})
	expect := func(when string, sweep bool, keys, examined int) {
		t.Helper()
		var got [1]Tally
		if work := s.Tally(got[:], 0, []uint32{1}, sweep); got[0].Keys != keys || work != examined {
			t.Errorf("%s: %d keys and %d examined, want %d and %d", when, got[0].Keys, work, keys, examined)
		}
	}
	for i := range uint64(10) {
		put(t, s, Ref{Hash: i * Slots, Cache: 1, Key: fmt.Sprint(i)}, Entry{Version: 1})
	}
	expect("at first", false, 10, 0)
	s.RaiseGeneration(1, 1)
	expect("after a clear", false, 0, 0)
	put(t, s, Ref{Cache: 1, Key: "0"}, Entry{Version: 2, Generation: 1, Expires: clock.at + time.Second})
	put(t, s, Ref{Hash: 20 * Slots, Cache: 1, Key: "near"}, Entry{Kind: Near, Version: 2, Generation: 1, LeaseEnd: clock.at + time.Second})
	expect("after a write", false, 1, 0)
	expect("with a sweep", true, 1, 11)
	expect("when nothing is due", true, 1, 0)
	clock.at += time.Second
	expect("after its end", true, 0, 2)
	if u := s.Usage(1); u.Expired != 1 || u.Expirations != 2 {
		t.Errorf("one key and one lease have ended: %+v", u)
	}
}

func TestTallySweepsOnlyForItsKeys(t *testing.T) {
	s, clock := open(t, Config{})
	put(t, s, Ref{Hash: 1, Cache: 1, Key: "in another slot"}, Entry{Version: 1})
	put(t, s, Ref{Cache: 2, Key: "ends"}, Entry{Version: 1, Expires: clock.at + time.Second})
	clock.at += time.Second
	var got [2]Tally
	if examined := s.Tally(got[:], 0, []uint32{1}, true); got != [2]Tally{} || examined != 0 {
		t.Errorf("a cache without a key in the slot: %v and %d examined, want none", got, examined)
	}
	if examined := s.Tally(got[:], 0, []uint32{1, 2}, true); got != [2]Tally{} || examined != 1 {
		t.Errorf("with the cache of an ended key: %v and %d examined, want no key and 1", got, examined)
	}
}
