//go:build long

package cache

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"
)

// The stores of these tests have 32 shards, as one with the default Config has.
const (
	wideBudget = 4 << 20
	wideValue  = 16 << 10
	wideShards = 32
)

// zeros is shared by all values, since the store does not change them.
var zeros = make([]byte, DefaultMaxValue)

func openWide(t *testing.T) *Store {
	t.Helper()
	s, _ := open(t, Config{Budget: wideBudget, MaxValue: wideValue})
	if n := s.Stats().Shards; n != wideShards {
		t.Fatalf("%d shards, want %d", n, wideShards)
	}
	return s
}

// inShard returns a numbered key that belongs to one shard of a wide store.
func inShard(shard int, cacheNumber uint32, i int) Ref {
	ref := numbered(cacheNumber, i)
	ref.Hash = ref.Hash&^(wideShards-1) | uint64(shard)
	return ref
}

// costing returns an entry that costs that many bytes under a numbered key.
func costing(kind Kind, bytes int) Entry {
	return Entry{Kind: kind, Version: 1, Value: zeros[:bytes-Overhead-6], LeaseEnd: 1 << 40}
}

func evictions(s *Store) uint64 {
	st := s.Stats()
	return st.Owned.Evictions + st.Near.Evictions + st.Staged.Evictions
}

func TestDefaultStoreHolds255ValuesOf1MiB(t *testing.T) {
	s, _ := open(t, Config{})
	for i := range 255 {
		put(t, s, numbered(0, i), Entry{Version: 1, Value: zeros})
		if evictions(s) > 0 {
			t.Fatalf("value %d evicts", i+1)
		}
	}
}

func TestNothingIsEvictedBeforeTheBudgetIsUsed(t *testing.T) {
	keys := map[string]func(i int) Ref{
		"even keys": func(i int) Ref { return numbered(0, i) },
		"one shard": func(i int) Ref { return inShard(5, 0, i) },
		"few slots": func(i int) Ref {
			ref := numbered(0, i)
			ref.Hash = ref.Hash&^(Slots-1) | uint64(i%7*8)
			return ref
		},
	}
	sizes := map[string]func(i int) int{
		"small": func(int) int { return 1000 },
		"large": func(int) int { return wideValue },
		"mixed": func(i int) int { return max(200, wideValue>>(i%8)) },
	}
	for keyName, key := range keys {
		for sizeName, size := range sizes {
			for kind := range Kind(kindCount) {
				t.Run(fmt.Sprint(keyName, ", ", sizeName, ", ", kind), func(t *testing.T) {
					s := openWide(t)
					i := 0
					for bytes := size(0); bytes <= wideBudget; bytes += size(i) {
						put(t, s, key(i), costing(kind, size(i)))
						i++
					}
					if n := evictions(s); n > 0 {
						t.Fatalf("%d of %d entries were evicted, although all fit", n, i)
					}
					for range 200 {
						put(t, s, numbered(1, i), costing(kind, size(i)))
						i++
						if bytes := s.Stats().Bytes; bytes > wideBudget || bytes <= wideBudget-wideValue {
							t.Fatalf("a full store has %d bytes of %d", bytes, wideBudget)
						}
					}
				})
			}
		}
	}
}

// A node loads its saved file slot by slot.
func TestWhatFittedFitsAgain(t *testing.T) {
	before, after := openWide(t), openWide(t)
	for i := range 5000 {
		put(t, before, numbered(0, i), costing(Owned, max(200, wideValue>>(i%8))))
		if i%10 == 0 {
			put(t, before, numbered(1, i), Entry{Version: 1, Tombstone: true})
		}
	}
	for slot := range Slots {
		for _, item := range before.AppendSlot(nil, slot, OwnedOnly) {
			put(t, after, item.Ref, item.Entry)
		}
	}
	if got, want := after.Stats().Bytes, before.Stats().Bytes; got != want || evictions(after) > 0 {
		t.Errorf("%d bytes of %d are back, after %d evictions", got, want, evictions(after))
	}
}

func TestCopiesAndFormsOfOtherShardsGoFirst(t *testing.T) {
	s := openWide(t)
	const size, count = 8 << 10, wideBudget / (8 << 10)
	for i := range count / 4 {
		put(t, s, inShard(1, 0, i), costing(Near, size))
		put(t, s, inShard(2, 0, i), costing(Staged, size))
		put(t, s, inShard(3, 0, i), costing(Owned, size))
		s.KeepDecoded(inShard(3, 0, i), 1, i, size-formOverhead, false)
	}
	written := 0
	for _, want := range []struct{ more, near, staged int }{
		{count / 4, count / 4, count / 4}, // the forms go
		{count / 4, 0, count / 4},
		{count / 4, 0, 0},
	} {
		for range want.more {
			put(t, s, inShard(4, 1, written), costing(Owned, size))
			written++
		}
		if st := s.Stats(); st.Near.Entries != want.near || st.Staged.Entries != want.staged || st.Owned.Evictions > 0 {
			t.Fatalf("%+v, want %+v", st, want)
		}
	}
	if _, err := s.Put(inShard(5, 0, 0), costing(Near, size)); !errors.Is(err, ErrFull) {
		t.Errorf("a near copy in an empty shard of a full store: %v", err)
	}
	s.DropSlot(int(inShard(4, 1, 0).Hash%Slots), OwnedOnly)
	put(t, s, inShard(5, 0, 0), costing(Near, size))
}

func TestReserveCountsForTheWholeStore(t *testing.T) {
	for _, kind := range []Kind{Owned, Staged} {
		s := openWide(t)
		reserveFor(t, s, 1, 0.5)
		flood := func(from int) {
			for i := range 5000 {
				put(t, s, numbered(0, from+i), costing(Owned, 2000))
			}
		}
		flood(0)
		const count = wideBudget / 2 / wideValue
		for i := range count {
			put(t, s, inShard(i%3, 1, i), costing(kind, wideValue))
		}
		flood(5000)
		for i := range count {
			if !has(s, inShard(i%3, 1, i), kind) {
				t.Fatalf("%s entry %d was evicted from its reserve", kind, i)
			}
		}
	}
}

func TestPinnedEntriesOfOneShardCountForAll(t *testing.T) {
	s := openWide(t)
	reserveFor(t, s, 1, 0.5)
	e := costing(Owned, wideValue)
	e.Pinned = true
	const half = wideBudget / 2 / wideValue
	for i := range half {
		if !s.Admits(inShard(0, 1, i), len(e.Value)) {
			t.Fatalf("entry %d of %d is refused", i+1, half)
		}
		put(t, s, inShard(0, 1, i), e)
	}
	for i := range 2 * half {
		put(t, s, numbered(0, i), costing(Owned, wideValue))
	}
	wantEntries(t, s, half, half)
}

func TestTombstoneFindsRoomInAnotherShard(t *testing.T) {
	s := openWide(t)
	for i := range wideBudget / wideValue {
		put(t, s, inShard(0, 0, i), costing(Owned, wideValue))
	}
	put(t, s, inShard(1, 0, 0), Entry{Version: 1, Tombstone: true})
	if st := s.Stats(); st.Bytes != wideBudget-wideValue+tombstoneBytes {
		t.Errorf("%+v", st)
	}
}

// After a failover, pinned entries may take more than their reserve.
func TestReserveGivesWayOnlyToPinnedEntries(t *testing.T) {
	s := openWide(t)
	reserveFor(t, s, 0, 0.5)
	const quarter = wideBudget / 4 / wideValue
	for i := range 2 * quarter {
		put(t, s, inShard(1, 0, i), costing(Owned, wideValue))
	}
	e := costing(Owned, wideValue)
	e.Pinned = true
	for i := range 3 * quarter {
		put(t, s, inShard(2, 1, i), e)
	}
	wantEntries(t, s, quarter, 3*quarter)
}

// A node gets new slots, or the keys in use change. Shards that were filled first must not keep the memory.
func TestMemoryFollowsTheWrites(t *testing.T) {
	s := openWide(t)
	const size, count = 1 << 10, wideBudget >> 10
	for i := range count {
		put(t, s, numbered(0, i), costing(Owned, size))
	}
	for i := range 4 * count {
		put(t, s, inShard(i%2, 1, i), costing(Owned, size))
	}
	if old := s.Usage(0).Entries; old > count/10 {
		t.Errorf("%d of %d entries are old ones that nobody has read", old, count)
	}
}

// A shard has few large values, and some shards have only ones that are in use.
func TestLargeValuesInUseStay(t *testing.T) {
	s := openWide(t)
	const count = wideBudget / wideValue
	misses := 0
	for i := range 10 * count {
		put(t, s, numbered(0, i), costing(Owned, wideValue))
		ref := numbered(1, i%(count/4))
		if _, ok := get(s, Owned, ref); !ok {
			put(t, s, ref, costing(Owned, wideValue))
			misses++
		}
		if i >= count/4 && !has(s, numbered(0, i-4), Owned) {
			misses++
		}
	}
	if misses -= count / 4; misses > count/10 {
		t.Errorf("%d misses of values that are in use or new", misses)
	}
}

func TestQueuesShrinkWhenTheWritesMoveOn(t *testing.T) {
	s := openWide(t)
	const count = 8 * wideBudget / wideShards / Overhead
	for i := range count {
		put(t, s, inShard(0, 0, i), costing(Owned, 200))
	}
	for i := 3; i < count; i++ {
		s.Drop(inShard(0, 0, i), OwnedOnly)
	}
	get(s, Owned, inShard(0, 0, 0))
	s.Close()
	s.sweepSlot(0)
	if n := len(s.shards[0].kinds[Owned].chunks); n != 1 {
		t.Errorf("the queues of 3 records have %d chunks", n)
	}
	for i := 0; evictions(s) == 0; i++ {
		put(t, s, inShard(0, 1, i), costing(Owned, 200))
	}
	if has(s, inShard(0, 0, 1), Owned) {
		t.Error("the oldest record that was not read is not the first to go")
	}
}

// Only a write that needs another shard waits for the call that has several.
func TestWriteWithRoomNeedsOnlyItsShard(t *testing.T) {
	s := openWide(t)
	for i := range wideBudget/wideValue - 1 {
		put(t, s, inShard(0, 0, i), costing(Owned, wideValue))
	}
	defer s.lockSeveral(9).unlock()
	value, deletion := costing(Owned, wideValue), Entry{Version: 2, Tombstone: true}
	for i, c := range []struct {
		shard int
		entry Entry
		want  error
	}{{1, value, nil}, {0, value, nil}, {2, value, errBusy}, {2, deletion, errBusy}} {
		ref := inShard(c.shard, 1, i)
		if _, err := s.lock(ref.Hash).putAndUnlock(&ref, &c.entry); !errors.Is(err, c.want) {
			t.Errorf("write %d: %v, want %v", i, err, c.want)
		}
	}
}

// Together the writers have more bytes in flight than the budget has.
func TestBudgetAndReserveHoldUnderConcurrentWrites(t *testing.T) {
	const budget, reserved = 4 * minPerShard * (Overhead + MaxKey + wideValue), 14
	s, _ := open(t, Config{Budget: budget, MaxValue: wideValue})
	reserveFor(t, s, 1, MaxReserved)
	for i := range reserved {
		put(t, s, numbered(1, i), costing(Owned, wideValue))
	}
	var writers sync.WaitGroup
	for seed := range uint64(32) {
		writers.Go(func() {
			rnd := rand.New(rand.NewPCG(seed, 1))
			for version := range uint64(1000) {
				ref := numbered(0, rnd.IntN(200))
				e := costing(Kind(rnd.IntN(kindCount)), max(200, wideValue>>rnd.IntN(8)))
				e.Version = version + 1
				e.Tombstone = e.Kind != Near && rnd.IntN(10) == 0
				if _, err := s.Put(ref, e); err != nil && (e.Kind == Owned || !errors.Is(err, ErrFull)) {
					t.Errorf("a %s entry: %v", e.Kind, err)
					return
				}
				switch rnd.IntN(8) {
				case 0:
					s.KeepDecoded(ref, e.Version, "decoded", rnd.Int64N(wideValue), false)
				case 1:
					s.Promote(int(ref.Hash % Slots))
				case 2:
					if bytes := s.Stats().Bytes; bytes > budget {
						t.Errorf("%d bytes are over the budget of %d", bytes, budget)
						return
					}
				}
			}
		})
	}
	writers.Wait()
	if u := s.Usage(1); u.Entries != reserved {
		t.Errorf("of %d entries in the reserve, the store has %+v", reserved, u)
	}
}

// Each INFO of a Redis client reads the figures, and that must not stop the writes to all shards.
func TestStatsLocksOneShardAtATime(t *testing.T) {
	s := openWide(t)
	put(t, s, numbered(0, 1), costing(Owned, 1000))
	s.several.mu.Lock()
	defer s.several.mu.Unlock()
	read := make(chan int64, 1)
	go func() { read <- s.Stats().Bytes }()
	select {
	case bytes := <-read:
		if bytes != 1000 {
			t.Errorf("%d bytes, want 1000", bytes)
		}
	case <-time.After(10 * time.Second):
		t.Error("Stats waits for the right to lock all shards")
	}
}
