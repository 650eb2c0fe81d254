package cache

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestGet(t *testing.T) {
	for _, c := range []struct {
		name string
		e    Entry
		pass time.Duration
		gen  uint64
		hit  bool
		peek bool
	}{
		{"owned", Entry{}, 1e9, 0, true, true},
		{"owned, before its end", Entry{Expires: 2000}, 999, 0, true, true},
		{"owned, at its end", Entry{Expires: 2000}, 1000, 0, false, false},
		{"owned, LeaseEnd is ignored", Entry{LeaseEnd: 1500}, 600, 0, true, true},
		{"cleared", Entry{Generation: 4}, 0, 5, false, false},
		{"of the current generation", Entry{Generation: 5}, 0, 5, true, true},
		{"near, while its lease runs", Entry{Kind: Near, LeaseEnd: 2000}, 999, 0, true, true},
		{"near, when its lease has ended", Entry{Kind: Near, LeaseEnd: 2000}, 1000, 0, false, false},
		{"near, expired before its lease", Entry{Kind: Near, LeaseEnd: 2000, Expires: 1500}, 500, 0, false, false},
		{"staged", Entry{Kind: Staged}, 0, 0, false, true},
		{"a tombstone", Entry{Tombstone: true, Expires: 2000}, 0, 0, false, true},
		{"negative", Entry{Tombstone: true, Negative: true, Expires: 2000}, 0, 0, false, true},
		{"a tombstone in a cleared cache", Entry{Tombstone: true, Expires: 2000}, 0, 5, false, true},
		{"negative, cleared", Entry{Tombstone: true, Negative: true, Expires: 2000, Generation: 4}, 0, 5, false, false},
		{"a tombstone, after its end", Entry{Tombstone: true, Expires: 2000}, tombstoneStep, 0, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, clock := open(t, Config{})
			c.e.Version = 9
			if !c.e.Tombstone {
				c.e.Value = []byte("value")
			}
			put(t, s, ref, c.e)
			clock.at += c.pass
			clearEverywhere(s, ref.Cache, c.gen)
			for kind := range Kind(kindCount) {
				hit, ok := get(s, kind, ref)
				if want := c.hit && kind == c.e.Kind; ok != want {
					t.Errorf("Get(%s) = %v", kind, ok)
				} else if ok && (string(hit.Value) != "value" || hit.Version != 9 || hit.Kind != kind || hit.Expires != c.e.Expires) {
					t.Errorf("Get(%s) = %+v", kind, hit)
				}
				if e, ok := s.Peek(ref, kind); ok != (c.peek && kind == c.e.Kind) {
					t.Errorf("Peek(%s) = %v", kind, ok)
				} else if ok && (e.Version != 9 || e.Tombstone != c.e.Tombstone || e.Negative != c.e.Negative || e.LeaseEnd != leaseOf(c.e) || e.Generation != c.e.Generation) {
					t.Errorf("Peek(%s) = %+v", kind, e)
				}
			}
			for _, other := range []Ref{{ref.Hash, ref.Cache, "other"}, {ref.Hash, 4, ref.Key}, {1, ref.Cache, ref.Key}} {
				if _, ok := get(s, c.e.Kind, other); ok {
					t.Errorf("a hit for %v", other)
				}
			}
		})
	}
}

func leaseOf(e Entry) time.Duration {
	if e.Kind == Near {
		return e.LeaseEnd
	}
	return 0
}

func TestGetDoesNotReadTheClock(t *testing.T) {
	reads := 0
	s, _ := open(t, Config{Clock: func() time.Duration { reads++; return 0 }})
	put(t, s, ref, Entry{Version: 1})
	get(s, Owned, ref)
	get(s, Near, ref)
	if reads != 0 {
		t.Errorf("%d reads of the clock for an entry that never ends", reads)
	}
	put(t, s, ref, Entry{Version: 2, Expires: 10})
	reads = 0
	if get(s, Owned, ref); reads != 1 {
		t.Errorf("%d reads of the clock for an entry that ends, want 1", reads)
	}
}

func TestGetDoesNotAllocate(t *testing.T) {
	s, _ := open(t, Config{})
	put(t, s, ref, Entry{Version: 1, Value: []byte("v"), Expires: 2000})
	put(t, s, ref, Entry{Kind: Near, Version: 1, Value: []byte("v"), LeaseEnd: 2000})
	for kind, name := range []string{"owned", "near"} {
		if n := testing.AllocsPerRun(1000, func() { get(s, Kind(kind), ref) }); n != 0 {
			t.Errorf("a %s hit allocates %v times", name, n)
		}
	}
	if n := testing.AllocsPerRun(1000, func() { get(s, Owned, Ref{ref.Hash, ref.Cache, "other"}) }); n != 0 {
		t.Errorf("a miss allocates %v times", n)
	}
}

// A hit does not wait for the shard's lock.
func TestHitTakesNoLock(t *testing.T) {
	s, _ := open(t, Config{})
	put(t, s, ref, Entry{Version: 1, Expires: 2000})
	put(t, s, ref, Entry{Kind: Near, Version: 1, LeaseEnd: 2000})
	keepDecoded(s, ref, 1, "decoded")
	sh := s.lock(ref.Hash)
	done := make(chan bool)
	go func() { // ends when the shard is unlocked at the latest
		_, owned := get(s, Owned, ref)
		_, near := get(s, Near, ref)
		done <- owned && near
	}()
	select {
	case ok := <-done:
		sh.mu.Unlock()
		if !ok {
			t.Error("no hit")
		}
	case <-time.After(10 * time.Second):
		sh.mu.Unlock()
		<-done
		t.Error("Get waited for the lock")
	}
}

// bounds are the lowest and the highest version that a Get of a key and kind may return.
// The writer raises most before it writes, and least after.
type bounds struct{ least, most atomic.Uint64 }

// Get never returns an entry that was gone when it began, one that came after it returned,
// or one of another kind. Each of a few slots has one writer, which changes its entries in
// all ways and publishes the bounds of their versions. Other goroutines make the tables
// grow and shrink.
func TestGetIsNeverOlder(t *testing.T) {
	const slots, keys, rounds = 3, 4, 6000
	s, err := New(Config{Budget: 1 << 20, MaxValue: 100})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	// Two keys each have the same hash.
	at := func(slot, key int) Ref {
		return Ref{Hash: mix(uint64(key/2))&^(Slots-1) | uint64(slot), Cache: uint32(slot), Key: fmt.Sprint("key", key)}
	}
	var may [slots][keys][Near + 1]bounds
	var writers, others sync.WaitGroup
	var over atomic.Bool
	var hits atomic.Uint64
	for slot := range slots {
		writers.Go(func() { // the only writer of these keys
			rnd := rand.New(rand.NewPCG(uint64(slot), 1))
			generation := uint64(0)
			for v := uint64(1); v <= rounds || hits.Load() < 500 && v < 20*rounds; v++ {
				key, kind := rnd.IntN(keys), Kind(rnd.IntN(int(Near)+1))
				r, b := at(slot, key), &may[slot][key][kind]
				e := Entry{Kind: kind, Version: v, Generation: generation, Value: []byte(kind.String()), LeaseEnd: time.Hour}
				removed := func(kinds Kinds, keys ...int) {
					for _, k := range keys {
						for kind := Owned; kind <= Near; kind++ {
							if kinds.has(kind) {
								may[slot][k][kind].least.Store(v + 1)
							}
						}
					}
				}
				switch n := rnd.IntN(64); {
				case n < 57: // often enough that most Gets are hits
					b.most.Store(v)
					if _, err := s.Put(r, e); err != nil {
						t.Errorf("Put: %v", err)
					}
					b.least.Store(v)
				case n == 57:
					s.Drop(r, 1<<kind)
					removed(1<<kind, key)
				case n == 58:
					s.DropSlot(slot, 1<<kind)
					removed(1<<kind, 0, 1, 2, 3)
				case n == 59:
					generation++
					s.RaiseGeneration(r.Cache, generation)
					removed(AllKinds, 0, 1, 2, 3)
				case n == 60 && kind == Owned:
					e.Tombstone, e.Expires = true, time.Hour
					if _, err := s.Put(r, e); err != nil {
						t.Errorf("Put: %v", err)
					}
					removed(1<<kind, key)
				case n == 61:
					keepDecoded(s, r, b.least.Load(), "decoded")
				case n >= 62: // Get finds a staged entry only after Promote
					e.Kind, e.Value = Staged, []byte(Owned.String())
					if _, err := s.Put(r, e); err != nil {
						t.Errorf("Put: %v", err)
					}
					own := &may[slot][key][Owned]
					if n == 63 {
						s.Drop(r, StagedOnly)
						break
					}
					own.most.Store(v)
					s.Promote(slot)
					own.least.Store(v)
				}
			}
		})
		others.Go(func() { // makes the tables grow and shrink
			for round := uint64(1); !over.Load(); round++ {
				for i := range uint64(60) {
					for _, kind := range []Kind{Owned, Near} {
						r := Ref{Hash: mix(i)&^(Slots-1) | uint64(slot), Cache: slots, Key: "other"}
						_, _ = s.Put(r, Entry{Kind: kind, Version: round, LeaseEnd: time.Hour})
						if round%2 == 0 {
							s.Drop(r, 1<<kind)
						}
					}
				}
			}
		})
	}
	for g := range uint64(4) {
		others.Go(func() {
			rnd := rand.New(rand.NewPCG(g, 2))
			for !over.Load() {
				slot, key, kind := rnd.IntN(slots), rnd.IntN(keys), Kind(rnd.IntN(int(Near)+1))
				r, b := at(slot, key), &may[slot][key][kind]
				least := b.least.Load()
				hit, ok := get(s, kind, r)
				if !ok {
					continue
				}
				if most := b.most.Load(); hit.Version < least || hit.Version > most || string(hit.Value) != kind.String() {
					t.Errorf("slot %d, key %d, %s: Get returned %q with version %d, want a version from %d to %d", slot, key, kind, hit.Value, hit.Version, least, most)
					return
				}
				hits.Add(1)
			}
		})
	}
	writers.Wait()
	over.Store(true)
	others.Wait()
	check(t, s)
	t.Logf("%d hits", hits.Load())
	if hits.Load() == 0 {
		t.Error("no hits")
	}
}

// Get never returns an entry that was evicted before it began. Each key has a slot of its
// own, so the slot's floor is the version of the last eviction.
func TestGetReturnsNothingEvicted(t *testing.T) {
	const keys, rounds = 40, 20_000
	s, err := New(oneShard(roomy, 5000))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var writer, readers sync.WaitGroup
	var over atomic.Bool
	var next, hits atomic.Uint64
	for g := range uint64(2) {
		writer.Go(func() {
			rnd := rand.New(rand.NewPCG(g, g))
			for n := 0; n < rounds || hits.Load() < 500 && n < 20*rounds; n++ {
				i := rnd.IntN(keys/2)*2 + int(g) // keys of its own, so their versions rise
				if _, err := s.Put(sizedRef(i), sized(Owned, next.Add(1), 2000)); err != nil {
					t.Errorf("Put: %v", err)
				}
			}
		})
		readers.Go(func() {
			rnd := rand.New(rand.NewPCG(g, 3))
			for !over.Load() {
				i := rnd.IntN(keys)
				r := sizedRef(i)
				floor := s.Floor(i)
				for range 10 {
					hit, ok := get(s, Owned, r)
					if ok && hit.Version <= floor {
						t.Errorf("Get returned version %d after the eviction of %d", hit.Version, floor)
						return
					}
					if ok {
						hits.Add(1)
					}
				}
			}
		})
	}
	writer.Wait()
	over.Store(true)
	readers.Wait()
	check(t, s)
	if st := s.Stats(); st.Owned.Evictions == 0 || hits.Load() == 0 {
		t.Errorf("%+v", st)
	}
}
