//go:build long

package cache

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// stopSweeper leaves the sweeps to the test. Unlike Close, it leaves the segments mapped.
func stopSweeper(s *Store) {
	s.stop()
	s.sweeper.Wait()
}

func makeCold(s *Store, kind Kind, ref Ref) {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	if r := sh.find(kind, &ref); r != nil && !r.isCold() {
		sh.freeze(r)
	}
}

func TestColdRecordKeepsItsParts(t *testing.T) {
	t.Run("frozen later", func(t *testing.T) { testColdRecordKeepsItsParts(t, 0) })
	t.Run("cold from the start", func(t *testing.T) { testColdRecordKeepsItsParts(t, DefaultBudget) })
}

func testColdRecordKeepsItsParts(t *testing.T, hotBytes int64) {
	s, clock := open(t, Config{})
	pretendHot(t, s, hotBytes)
	version := uint64(0)
	for kind := range Kind(kindCount) {
		for _, tags := range [][]uint64{nil, {7}, make([]uint64, 50)} {
			for _, size := range []int{nilValue, 0, 1, 8, maxInline + 1, 100_000} {
				for _, keyLen := range []int{0, 1, 8, 9, MaxKey} {
					version++
					ref := Ref{Hash: mix(version), Cache: 3, Key: string(valueOf(Ref{}, version, keyLen))}
					e := Entry{Kind: kind, Version: version, Generation: 3, Expires: time.Hour, Tags: tags, RaisesFloor: true}
					if size != nilValue {
						e.Value = valueOf(Ref{}, version, size)
					}
					if kind == Near {
						e.LeaseEnd, e.Extended = time.Minute, true
					}
					put(t, s, ref, e)
					makeCold(s, kind, ref)
					if got, _ := s.Peek(ref, kind); !isCold(s, kind, ref) || !reflect.DeepEqual(got, e) {
						t.Fatalf("a cold %s record with %d tags, a key of %d bytes and a value of %d has changed", kind, len(tags), keyLen, size)
					}
					if kind == Near && s.NearVersion(ref) != version {
						t.Fatal("NearVersion misses a cold copy")
					}
					want := Hit{Value: e.Value, Version: version, Kind: kind, Expires: e.Expires, At: clock.at, LeaseEnd: e.LeaseEnd}
					if hit, ok := get(s, kind, ref); kind != Staged && !reflect.DeepEqual(hit, want) {
						t.Fatalf("Get of a cold %s record with a value of %d bytes: %v, %d bytes", kind, size, ok, len(hit.Value))
					}
				}
			}
		}
	}
}

func TestWhatLeavesTheStoreOutlivesItsSegment(t *testing.T) {
	s, _ := open(t, Config{})
	pretendHot(t, s, s.budget)
	ref := numbered(1, 1)
	slot := int(ref.Hash % Slots)
	want := Entry{Version: 1, Value: valueOf(ref, 1, 100), Tags: []uint64{5}}
	put(t, s, ref, want)
	if !isCold(s, Owned, ref) {
		t.Fatal("the record is hot")
	}
	peeked, _ := s.Peek(ref, Owned)
	items := s.AppendSlot(nil, slot, OwnedOnly)
	piece, _ := s.AppendPiece(nil, slot, &Piece{})
	keys, _ := s.AppendKeys(nil, slot, 1)
	keys, _ = s.AppendTagged(keys, slot, 1, 5, false)
	hit, _ := get(s, Owned, ref)
	s.Free()
	got := []any{peeked, items, piece, keys, hit.Value}
	if !reflect.DeepEqual(got, []any{want, []Item{{ref, want}}, []Item{{ref, want}}, []Ref{ref, ref}, want.Value}) {
		t.Errorf("after the segments were freed: %v", got)
	}
}

// All keys fit, so no read may miss while records freeze, thaw and move.
func TestReadsWhileRecordsMove(t *testing.T) {
	const keys, steps = 1500, 20_000
	s, _ := open(t, Config{Budget: 1 << 20, MaxValue: 32 << 10})
	size := func(version uint64) int { return 300 + int(mix(version)%300) }
	var stored [keys]atomic.Uint64
	write := func(i int) {
		ref, version := numbered(1, i), stored[i].Load()+1
		if _, err := s.Put(ref, Entry{Version: version, Value: valueOf(ref, version, size(version))}); err != nil {
			t.Error(err)
		}
		stored[i].Store(version)
	}
	for i := range keys {
		write(i)
	}
	var all sync.WaitGroup
	all.Go(func() {
		for step := range steps {
			write(rand.IntN(keys))
			s.sweepSlot(step)
		}
	})
	for range 2 {
		all.Go(func() {
			for range steps {
				i := rand.IntN(1 + rand.IntN(keys))
				ref, atLeast := numbered(1, i), stored[i].Load()
				hit, ok := get(s, Owned, ref)
				if !ok || hit.Version < atLeast || !bytes.Equal(hit.Value, valueOf(ref, hit.Version, size(hit.Version))) {
					t.Errorf("key %d after version %d: %v, version %d, %.20q", i, atLeast, ok, hit.Version, hit.Value)
					return
				}
			}
		})
	}
	all.Wait()
	if st := s.Stats(); st.ColdBytes < st.Bytes/2 {
		t.Errorf("few records were cold: %+v", st)
	}
}

// The log knows only 32 bits of a hash.
func TestTwoHashesWithOneKeyInTheLog(t *testing.T) {
	var first, second Ref
	seen := make(map[uint32]uint64)
	for hash := uint64(Slots); first.Hash == 0; hash += Slots {
		id := uint32(mix(hash))
		first, second = Ref{Hash: seen[id], Key: "first"}, Ref{Hash: hash, Key: "second"}
		seen[id] = hash
	}
	s, _ := open(t, Config{})
	pretendHot(t, s, s.budget)
	for _, ref := range []Ref{first, second} {
		put(t, s, ref, Entry{Version: 1, Value: []byte(ref.Key)})
	}
	if hit, _ := get(s, Owned, second); string(hit.Value) != "second" || isCold(s, Owned, second) || !isCold(s, Owned, first) {
		t.Errorf("the second key has %q, or the wrong record is cold", hit.Value)
	}
	put(t, s, second, Entry{Version: 2, Tombstone: true})
	if hit, _ := get(s, Owned, first); string(hit.Value) != "first" {
		t.Errorf("after the second key was deleted, the first has %q", hit.Value)
	}
}

func TestAppendBufferedListsWhatAppendSlotDoes(t *testing.T) {
	s, _ := open(t, Config{Budget: 8 << 20})
	stopSweeper(s)
	for i := range 20_000 {
		ref := numbered(1, i)
		e := Entry{Version: 1, Value: valueOf(ref, 1, i%500), Tags: make([]uint64, i%3), Tombstone: i%50 == 0}
		if i%7 == 0 {
			e.Value = nil
		}
		put(t, s, ref, e)
	}
	if s.Stats().ColdBytes == 0 {
		t.Fatal("no record is cold")
	}
	byHash := func(a, b Item) int { return cmp.Compare(a.Ref.Hash, b.Ref.Hash) }
	var buffer Buffer
	for slot := range Slots {
		got, want := s.AppendBuffered(nil, slot, &buffer), s.AppendSlot(nil, slot, OwnedOnly)
		slices.SortFunc(got, byHash)
		slices.SortFunc(want, byHash)
		if len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("slot %d: got %+v, want %+v", slot, got, want)
		}
	}
}
