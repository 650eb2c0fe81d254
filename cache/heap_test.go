//go:build long && !race

// These tests have one goroutine each, so the race detector would only make them slow.

package cache

import (
	"bytes"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"runtime/debug"
	"testing"
)

const testBudget = 16 << 20

// openMapping returns a store without a sweeper, in a process without a memory limit.
func openMapping(t *testing.T) *Store {
	t.Helper()
	limit := debug.SetMemoryLimit(math.MaxInt64)
	t.Cleanup(func() { debug.SetMemoryLimit(limit) })
	s, _ := open(t, Config{Budget: testBudget})
	stopSweeper(s)
	return s
}

func needsMapping(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("all segments are on the heap")
	}
}

// fillPart stores new values in a cache that cost a part of the budget, and returns how many.
func fillPart(t *testing.T, s *Store, cacheNumber uint32, part float64, size int) int {
	t.Helper()
	count := int(part * float64(s.budget) / float64(costOf(6, size)))
	for i := range count {
		ref := numbered(cacheNumber, i)
		put(t, s, ref, Entry{Version: 1, Value: valueOf(ref, 1, size)})
	}
	return count
}

func readAll(t *testing.T, s *Store, count, size int) {
	t.Helper()
	for i := range count {
		ref := numbered(1, i)
		if hit, _ := get(s, Owned, ref); !bytes.Equal(hit.Value, valueOf(ref, 1, size)) {
			t.Fatalf("key %d has %.20q", i, hit.Value)
		}
	}
}

func sweepAll(s *Store) {
	for slot := range Slots {
		s.sweepSlot(slot)
	}
}

func hotPart(s *Store) float64 { return float64(s.hotBytes.Load()) / float64(s.budget) }

func TestStoreWithRoomHasNoColdRecord(t *testing.T) {
	s := openMapping(t)
	fillPart(t, s, 1, 0.4, 400)
	sweepAll(s)
	if st := s.Stats(); st.ColdBytes != 0 || st.MappedBytes != 0 || s.hadCold[Owned].Load() {
		t.Errorf("%+v", st)
	}
}

// Each key is read all the time, so no record gives way by itself.
func TestHeapOfAFullStoreIsSmall(t *testing.T) {
	for _, size := range []int{100, 8000, 100_000} {
		s := openMapping(t)
		count := fillPart(t, s, 1, 0.999, size)
		if part := hotPart(s); part > 0.08 {
			t.Errorf("values of %d bytes: %.2f of the budget is hot after the writes", size, part)
		}
		for range 30 {
			readAll(t, s, count/5, size)
		}
		if part := hotPart(s); part > 0.08 {
			t.Errorf("values of %d bytes: %.2f of the budget is hot after the reads", size, part)
		}
	}
}

func TestValueThatIsReadOftenBecomesAndStaysHot(t *testing.T) {
	for name, read := range map[string]func(*Store, Ref){
		"Get": func(s *Store, ref Ref) { get(s, Owned, ref) },
		"Use": (*Store).Use,
	} {
		s := openMapping(t)
		count := fillPart(t, s, 1, 0.99, 400)
		readAll(t, s, count, 400) // takes the margin
		often := numbered(2, 0)
		put(t, s, often, Entry{Version: 1, Value: []byte("v")})
		if !isCold(s, Owned, often) {
			t.Fatal("a new record of a full store is hot")
		}
		for range 20 * readsPerThaw {
			read(s, often)
		}
		for i := range 2 * count {
			if isCold(s, Owned, often) {
				t.Fatalf("%s: the record is cold after %d other reads", name, i)
			}
			get(s, Owned, numbered(1, i%count))
			s.sweepSlot(i)
			read(s, often)
			if i%100 == 0 {
				put(t, s, often, Entry{Version: uint64(2 + i), Value: make([]byte, i%7)})
			}
		}
		if n := testing.AllocsPerRun(100, func() { read(s, often) }); n != 0 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

func TestSweeperMakesRoomForNewReads(t *testing.T) {
	s := openMapping(t)
	readAll(t, s, fillPart(t, s, 1, 0.99, 400), 400)
	sweepAll(s)
	sweepAll(s)
	if room := s.heapRoom(); room < s.margin() {
		t.Errorf("the heap has room for %d bytes, want %d", room, s.margin())
	}
}

func TestMissInAFullStoreDoesNotAllocate(t *testing.T) {
	s := openMapping(t)
	fillPart(t, s, 1, 1.2, 400)
	missing := numbered(2, 0)
	if n := testing.AllocsPerRun(100, func() { get(s, Owned, missing) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	defer s.lockAll().unlock()
	get(s, Near, missing) // takes no lock, because no near copy was cold
}

func TestFormsStayWithinTheHeapsLimit(t *testing.T) {
	s := openMapping(t)
	count := fillPart(t, s, 1, 0.3, 400)
	for range 3 {
		for i := range count {
			get(s, Owned, numbered(1, i))
			decode(s, numbered(1, i), 1000)
		}
	}
	if st := s.Stats(); hotPart(s) > 0.43 || st.DecodedBytes < testBudget/10 {
		t.Errorf("%.2f of the budget is hot: %+v", hotPart(s), st)
	}
}

func TestColdValueThatIsDecodedOftenGetsItsForm(t *testing.T) {
	s := openMapping(t)
	last := numbered(1, fillPart(t, s, 1, 1.2, 400)-1)
	decode(s, last, 400)
	if !isCold(s, Owned, last) {
		t.Error("one decoding has made a record hot")
	}
	decode(s, last, 400)
	if !hasForm(s, last) {
		t.Error("the value has no form")
	}
}

func TestMemoryReturns(t *testing.T) {
	needsMapping(t)
	for name, end := range map[string]func(*Store){
		"Close": (*Store).Close,
		"Free":  (*Store).Free,
		"a clear": func(s *Store) {
			clearEverywhere(s, 1, 1)
			sweepAll(s)
		},
	} {
		s := openMapping(t)
		fillPart(t, s, 1, 1.2, 400)
		before := s.Stats().MappedBytes
		end(s)
		if after := s.Stats().MappedBytes; before < testBudget/2 || after != 0 {
			t.Errorf("%d bytes are mapped before %s, and %d after it", before, name, after)
		}
	}
}

// The two caches share each segment.
func TestMemoryReturnsAfterOneCacheWasCleared(t *testing.T) {
	needsMapping(t)
	s := openMapping(t)
	const count = testBudget / 550 / 10
	for i := range 10 * count {
		ref := numbered(2, i)
		if i%10 == 0 {
			ref = numbered(1, i/10)
		}
		put(t, s, ref, Entry{Version: 1, Value: valueOf(ref, 1, 400)})
	}
	clearEverywhere(s, 2, 1)
	sweepAll(s)
	if mapped := s.Stats().MappedBytes; mapped > testBudget/5 {
		t.Errorf("%d bytes are mapped for a tenth of the entries", mapped)
	}
	readAll(t, s, count, 400)
}

func TestClosedStoreKeepsItsEntriesAndMapsNothing(t *testing.T) {
	s := openMapping(t)
	count := fillPart(t, s, 1, 0.8, 400)
	s.Close()
	fillPart(t, s, 2, 0.1, 400)
	readAll(t, s, count, 400)
	if st := s.Stats(); st.MappedBytes != 0 || st.ColdBytes == 0 {
		t.Errorf("%+v", st)
	}
}

func TestSegmentsFollowAMemoryLimit(t *testing.T) {
	needsMapping(t)
	s := openMapping(t)
	count := fillPart(t, s, 1, 0.8, 400)
	before := s.Stats().MappedBytes
	debug.SetMemoryLimit(1 << 50)
	for slot := range Slots / sweepTicks { // one tick
		s.sweepSlot(slot)
	}
	fillPart(t, s, 2, 0.1, 400)
	if after := s.Stats().MappedBytes; before == 0 || after != 0 {
		t.Errorf("%d bytes are mapped before the limit, and %d with it", before, after)
	}
	readAll(t, s, count, 400)
}

// Some values of each size are read, so they stay among those of the next size.
func TestValuesThatChangeTheirSize(t *testing.T) {
	needsMapping(t)
	s := openMapping(t)
	liveHeap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	put(t, s, Ref{}, Entry{Version: 1}) // allocates the index
	empty := liveHeap()
	rnd := rand.New(rand.NewPCG(1, 2))
	value, version := make([]byte, 40_000), uint64(1)
	var kept []Ref
	for _, size := range []int{100, 3000, 40_000, 400, 14_000} {
		count := testBudget / (size + Overhead)
		for i := range 2 * count {
			version++
			ref := numbered(1, rnd.IntN(2*count))
			put(t, s, ref, Entry{Version: version, Value: value[:size:size]})
			if i%50 == 0 {
				kept = append(kept, ref)
			}
			get(s, Owned, kept[rnd.IntN(len(kept))])
		}
		taken := float64(s.Stats().MappedBytes) + 2*(liveHeap()-empty) // the heap grows to twice what is live
		if taken > 1.8*testBudget {
			t.Errorf("with values of %d bytes the store takes %.2f times its budget", size, taken/testBudget)
		}
		t.Logf("%d bytes: %.2f", size, taken/testBudget)
	}
}

// A slot of a large store takes many pieces. They must not each copy all its values.
func TestPiecesCopyOnlyTheirValues(t *testing.T) {
	s := openMapping(t)
	const count, size = 100, 50_000
	for i := range count {
		ref := Ref{Hash: mix(uint64(i)) &^ (Slots - 1), Key: "k"}
		put(t, s, ref, Entry{Version: uint64(i + 1), Value: valueOf(ref, uint64(i+1), size)})
		makeCold(s, Owned, ref)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	var items []Item
	p := Piece{Limit: 3 * size, Skip: func(_, version uint64, _ bool) bool { return version == 7 }}
	for done := false; !done; p.Bytes = 0 {
		items, done = s.AppendPiece(items, 0, &p)
	}
	s.AppendWithoutValues(nil, 0, OwnedOnly)
	runtime.ReadMemStats(&after)
	if copied := after.TotalAlloc - before.TotalAlloc; len(items) != count-1 || copied > 5*count*size/2 {
		t.Errorf("%d entries, for which %d bytes were allocated", len(items), copied)
	}
	for i, it := range items {
		if i > 0 && items[i-1].Ref.Hash >= it.Ref.Hash || !bytes.Equal(it.Entry.Value, valueOf(it.Ref, it.Entry.Version, size)) {
			t.Fatalf("entry %d is out of order, or has another value", i)
		}
	}
}

// A large value that is read all the time takes the whole heap, and never gives way.
func TestLargeHotValueKeepsNoSmallOneCold(t *testing.T) {
	s := openMapping(t)
	fillPart(t, s, 1, 1.1, 1000)
	large, small := Ref{Hash: 1 << 20, Cache: 2, Key: "large"}, Ref{Hash: 2 << 20, Cache: 2, Key: "small"}
	put(t, s, large, Entry{Version: 1, Value: make([]byte, 1<<20)})
	fillPart(t, s, 3, 0.1, 1000)
	for range 50 * readsPerThaw {
		get(s, Owned, large)
	}
	put(t, s, small, Entry{Version: 1, Value: make([]byte, 1000)})
	if s.heapRoom() >= 0 || !isCold(s, Owned, small) {
		t.Fatalf("the heap has room for %d bytes", s.heapRoom())
	}
	for range 50 * readsPerThaw {
		get(s, Owned, large)
		get(s, Owned, small)
	}
	if isCold(s, Owned, large) || isCold(s, Owned, small) {
		t.Errorf("cold: the large value %v, the small one %v", isCold(s, Owned, large), isCold(s, Owned, small))
	}
}

func TestSearchOfAFullReserveCopiesNoRecords(t *testing.T) {
	s := openMapping(t)
	s.Reserve(1, 0.7)
	count := 0
	for ; s.Admits(numbered(1, count), 100); count++ {
		put(t, s, numbered(1, count), Entry{Version: 1, Value: make([]byte, 100), Pinned: true})
	}
	another := numbered(1, count)
	allocations := testing.AllocsPerRun(1, func() {
		s.clears.Add(1) // so that any entry may have ended
		s.Admits(another, 100)
	})
	if cold := s.Stats().ColdBytes; cold == 0 || allocations > 100 {
		t.Errorf("%v allocations for %d entries, of which %d bytes are cold", allocations, count, cold)
	}
}

func TestPeekWithoutValueHasTheRest(t *testing.T) {
	s := openMapping(t)
	count := fillPart(t, s, 1, 0.99, 400)
	for _, ref := range []Ref{numbered(1, 0), numbered(1, count-1)} { // a hot and a cold one
		want, _ := s.Peek(ref, Owned)
		want.Value = nil
		if got, ok := s.PeekWithoutValue(ref, Owned); !ok || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestSegmentsAreMappedAgainAfterALimit(t *testing.T) {
	needsMapping(t)
	s := openMapping(t)
	debug.SetMemoryLimit(1 << 40)
	fillPart(t, s, 1, 1.5, 1000)
	debug.SetMemoryLimit(math.MaxInt64)
	fillPart(t, s, 2, 4, 1000)
	if st := s.Stats(); st.MappedBytes < st.ColdBytes*3/4 {
		t.Errorf("%d of %d cold bytes are mapped", st.MappedBytes, st.ColdBytes)
	}
}
