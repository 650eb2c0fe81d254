//go:build long

package cache

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// TestModel makes the same random calls to a store and to a model, and compares the
// results. Some modes have enough keys for evictions, and others have many keys with the
// same hash.
func TestModel(t *testing.T) {
	for _, mode := range modelModes {
		t.Run(mode.name, func(t *testing.T) {
			evicted := uint64(0)
			seeds := []uint64{1, 2}
			for range slow.Rounds(0, 10) {
				seeds = append(seeds, rand.Uint64())
			}
			for _, seed := range seeds {
				if !t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) { evicted += runModel(t, mode, seed) }) {
					return
				}
			}
			if mode.owned != (evicted > 0) && mode.name != "all kinds" {
				t.Errorf("%d owned entries were evicted", evicted)
			}
		})
	}
}

// FuzzModel is TestModel with seeds and modes that the fuzzer chooses.
func FuzzModel(f *testing.F) {
	f.Add(uint8(0), uint64(1))
	f.Fuzz(func(t *testing.T, mode uint8, seed uint64) { runModel(t, modelModes[int(mode)%len(modelModes)], seed) })
}

// The small stores also have the cold records of any store that fills up.
var modelModes = []modelMode{
	{name: "all kinds", share: 18_500, sameOf: 1, cold: true},
	{name: "mostly owned", share: 18_500, sameOf: 1, owned: true},
	{name: "colliding", share: 1 << 20, sameOf: 3, cold: true},
	{name: "colliding, mostly owned", share: 18_500, sameOf: 4, owned: true},
	{name: "too many colliding", share: 1 << 20, sameOf: 2 * maxSameHash, owned: true, cold: true},
}

type modelMode struct {
	name   string
	share  int64
	sameOf int  // keys with the same hash
	owned  bool // mostly owned, few clears, few times to live
	cold   bool // at each step, a random key becomes cold, and some begin so
}

// runModel returns how many owned entries were evicted.
func runModel(t *testing.T, mode modelMode, seed uint64) uint64 {
	share, sameOf := mode.share, mode.sameOf
	m := &model{maxTombstones: minTombstones, share: share, now: 1000, generations: make(map[uint32]uint64), everywhere: make(map[uint32]uint64), floors: make(map[int]uint64)}
	for kind := range Kind(kindCount) {
		m.orders[kind].find = func(_ uint64, element uint32) *record {
			return m.entries[slices.IndexFunc(m.entries, func(x *modelEntry) bool { return x.e.Kind == kind && x.record.elementNumber() == element })].record
		}
	}
	s, _ := open(t, Config{Budget: share, MaxValue: 300, Clock: func() time.Duration { return m.now }})
	stopSweeper(s)                               // the model has no sweeper
	s.allTombstones = fullCaches * minTombstones // nor a limit for all caches
	if n := len(s.shards); share < 2*18_448 && n != 1 {
		t.Fatalf("%d shards", n)
	}
	rnd := rand.New(rand.NewPCG(seed, seed))
	const keys, slots = 120, 7
	at := func(i int) Ref {
		same := i / sameOf
		return Ref{Hash: mix(uint64(same))&^(Slots-1) | uint64(same%slots), Cache: uint32(i % 3), Key: fmt.Sprint("key", i)}
	}
	text := make([]byte, 600)
	for i := range text {
		text[i] = byte(1 + rnd.IntN(255))
	}
	value := func() []byte { return text[rnd.IntN(300):][:rnd.IntN(301)] }
	version := uint64(0)
	for step := range 3000 {
		ref, kind, slot := at(rnd.IntN(keys)), Kind(rnd.IntN(kindCount)), rnd.IntN(slots)
		kinds := Kinds(rnd.IntN(int(AllKinds) + 1))
		what := ""
		if mode.cold {
			makeCold(s, Kind(rnd.IntN(kindCount)), at(rnd.IntN(keys)))
			m.dropColdForms(s)
		}
		often := func(n int) bool { return rnd.IntN(n) == 0 && (!mode.owned || rnd.IntN(10) == 0) }
		if rnd.IntN(10) > 0 && mode.owned {
			kind = Owned
		}
		n := rnd.IntN(100)
		if n >= 80 && n < 96 && !often(1) {
			n = 0
		}
		switch {
		case n < 45:
			version++
			e := Entry{Kind: kind, Version: version, Generation: m.generations[ref.Cache], Value: value()}
			if rnd.IntN(5) == 0 {
				e.Version -= min(e.Version, uint64(rnd.IntN(30)))
			}
			if sameOf > maxSameHash { // make versions unique: it is not defined which of several with the same version is evicted
				e.Version = e.Version<<12 | uint64(step)
			}
			if often(8) && e.Generation > 0 {
				e.Generation--
			}
			if e.Tombstone = often(6); e.Tombstone {
				e.Negative = rnd.IntN(2) == 0
			}
			if e.deletion() && kind == Near {
				e.Negative = true // a near copy is never a deletion
			}
			if e.Tombstone || often(3) {
				e.Expires = m.now + time.Duration(rnd.IntN(300))*tick
			}
			e.RaisesFloor = often(8)
			e.LeaseEnd = m.now + time.Duration(rnd.IntN(300))*tick
			if x := m.find(ref, Near); x != nil && kind == Near && often(2) { // a new lease
				end := e.LeaseEnd
				if e = x.e; !often(5) {
					e.LeaseEnd = end
				}
				if often(9) {
					e.Value = value()
				}
			}
			what = "put " + itemLine(ref, &e)
			ballast := int64(0)
			if mode.cold && rnd.IntN(3) == 0 { // so the record begins cold
				ballast = share
			}
			s.hotBytes.Add(ballast)
			s.nextSearch.Store(int64(never)) // so eviction meets expired entries
			r, err := s.Put(ref, e)
			s.hotBytes.Add(-ballast)
			if want, ok := m.put(ref, e); r != want || ok != (err == nil) {
				t.Fatalf("step %d: %s = %d, %v; want %d, %v", step, what, r, err, want, ok)
			}
		case n < 65:
			what = fmt.Sprint("get ", kind, ref)
			hit, ok := get(s, kind, ref)
			if kind == Staged {
				if ok {
					t.Fatalf("step %d: %s is a hit, and staged entries never are", step, what)
				}
				break
			}
			x := m.get(ref, kind)
			if ok != (x != nil) || ok && (hit.Version != x.e.Version || !bytes.Equal(hit.Value, x.e.Value) || hit.Decoded != x.decoded || hit.Expires != x.e.Expires) {
				t.Fatalf("step %d: %s = %+v, %v; want %+v", step, what, hit, ok, x)
			}
			m.dropColdForms(s)
			if ok && rnd.IntN(3) == 0 {
				size := int64(len(hit.Value))
				s.KeepDecoded(ref, hit.Version, step, size-formOverhead, false)
				m.setDecoded(ref, hit.Version, step, size)
			}
		case n < 75:
			what = fmt.Sprint("peek ", kind, ref)
			e, ok := s.Peek(ref, kind)
			x := m.find(ref, kind)
			if x != nil && m.removeEnded(x) {
				x = nil
			}
			if x == nil {
				if g := m.tombstone(kind, ref.Hash); g != nil {
					x = &modelEntry{e: g.entry()}
				}
			}
			if ok != (x != nil) || ok && itemLine(ref, &e) != itemLine(ref, &x.e) {
				t.Fatalf("step %d: %s = %+v, %v; want %+v", step, what, e, ok, x)
			}
		case n < 80:
			if rnd.IntN(4) == 0 { // a tombstone
				ref = Ref{Hash: ref.Hash}
			}
			what = fmt.Sprint("drop ", kinds, ref)
			dropped := false
			for _, x := range slices.Clone(m.entries) {
				if x.ref == ref && kinds.has(x.e.Kind) && !m.removeEnded(x) {
					dropped = true
					m.remove(x)
				}
			}
			for kind := range Kind(kindCount) {
				if kind == Owned || !kinds.has(kind) || ref.Key != "" {
					continue
				}
				if g := m.tombstone(kind, ref.Hash); g != nil {
					dropped = true
					over := *g
					m.tombstones = slices.DeleteFunc(m.tombstones, func(x modelTombstone) bool { return x == over })
				}
			}
			if got := s.Drop(ref, kinds); got != dropped {
				t.Fatalf("step %d: %s = %v", step, what, got)
			}
		case n < 81:
			what = fmt.Sprint("drop slot ", slot, kinds)
			s.DropSlot(slot, kinds)
			for _, x := range slices.Clone(m.entries) {
				if int(x.ref.Hash%Slots) == slot && kinds.has(x.e.Kind) {
					m.remove(x)
				}
			}
			m.tombstones = slices.DeleteFunc(m.tombstones, func(g modelTombstone) bool {
				return int(g.hash%Slots) == slot && kinds.has(g.kind)
			})
		case n < 84:
			what = fmt.Sprint("promote ", slot)
			m.expire(s, slot)
			order := s.AppendSlot(nil, slot, StagedOnly)
			s.Promote(slot)
			m.promote(slot, order)
		case n < 85:
			what = fmt.Sprint("raise ", ref.Cache)
			m.generations[ref.Cache]++
			s.RaiseGeneration(ref.Cache, m.generations[ref.Cache])
			s.RaiseGeneration(ref.Cache, m.generations[ref.Cache]-1) // does not lower it
		case n < 86:
			what = fmt.Sprint("cleared everywhere ", ref.Cache)
			if s.ClearedEverywhere(ref.Cache, m.generations[ref.Cache]+uint64(rnd.IntN(2))) != !m.keepDeletions {
				t.Fatalf("step %d: it is everywhere: %v", step, m.keepDeletions)
			}
			if !m.keepDeletions {
				m.everywhere[ref.Cache] = m.generations[ref.Cache]
			}
		case n < 87:
			what = fmt.Sprint("raise floor ", slot)
			s.RaiseFloors(slot, Floors{Rest: version})
			m.floors[slot] = max(m.floors[slot], version)
		case n < 88:
			m.keepDeletions = !m.keepDeletions
			what = fmt.Sprint("keepDeletions ", m.keepDeletions)
			s.KeepDeletions(m.keepDeletions)
		case n < 96:
			m.now += time.Duration(rnd.IntN(20)) * tick
		default:
			what = fmt.Sprint("list ", slot, kinds)
			compareSlot(t, s, m, slot, kinds)
		}
		m.dropColdForms(s)
		compare(t, s, m, slots, step, what)
	}
	for slot := range slots {
		compareSlot(t, s, m, slot, AllKinds)
	}
	if mode.cold && !s.hadCold[Owned].Load() {
		t.Error("no record was cold")
	}
	return m.stats[Owned].Evictions
}

func compareSlot(t *testing.T, s *Store, m *model, slot int, kinds Kinds) {
	t.Helper()
	var got, want []string
	var digest Digest
	m.expire(s, slot)
	items := s.AppendSlot(nil, slot, kinds)
	for i := range items {
		got = append(got, itemLine(items[i].Ref, &items[i].Entry))
	}
	for _, x := range m.slot(slot, kinds) {
		want = append(want, itemLine(x.ref, &x.e))
		digest.Count++
		digest.Sum += fingerprint(x.ref.Hash, x.e.Version, x.e.Tombstone)
	}
	for _, g := range m.tombstones {
		if int(g.hash%Slots) == slot && kinds.has(g.kind) {
			e := g.entry()
			want = append(want, itemLine(Ref{Hash: g.hash, Cache: g.cache}, &e))
			digest.Count++
			digest.Sum += fingerprint(g.hash, g.version, true)
		}
	}
	slices.SortFunc(got, cmp.Compare)
	slices.SortFunc(want, cmp.Compare)
	if !slices.Equal(got, want) {
		t.Fatalf("slot %d:\n%q\nwant\n%q", slot, got, want)
	}
	if d := s.Digest(slot, kinds); d != digest {
		t.Fatalf("slot %d: %+v, want %+v", slot, d, digest)
	}
}

func compare(t *testing.T, s *Store, m *model, slots, step int, what string) {
	t.Helper()
	st := s.Stats()
	for kind, k := range []KindStats{st.Owned, st.Near, st.Staged} {
		want := m.stats[kind]
		want.Bytes = m.bytes(1 << kind)
		if m.evicting == 0 {
			want.Bytes -= m.formBytes(1 << kind)
		}
		for _, x := range m.entries {
			if x.e.Kind == Kind(kind) {
				want.Entries++
			}
		}
		if k != want {
			t.Fatalf("step %d, %s: %s is %+v, want %+v", step, what, Kind(kind), k, want)
		}
	}
	for slot := range slots {
		if got, want := s.Floor(slot), m.floors[slot]; got != want {
			t.Fatalf("step %d, %s: slot %d has floor %d, want %d", step, what, slot, got, want)
		}
	}
	if step%250 == 0 {
		check(t, s)
	}
}

// itemLine writes all fields of an item, with the length and a checksum of the value.
func itemLine(ref Ref, e *Entry) string {
	return fmt.Sprintf("%x/%d/%s %s v%d g%d %v%v%v %d bytes %x until %d, %d", ref.Hash, ref.Cache, ref.Key,
		e.Kind, e.Version, e.Generation, e.Tombstone, e.Negative, e.RaisesFloor, len(e.Value), crc32.ChecksumIEEE(e.Value), e.Expires, e.LeaseEnd)
}
