package cache

import (
	"fmt"
	"testing"
	"time"
)

func numbered(cacheNumber uint32, i int) Ref {
	return Ref{Hash: mix(uint64(cacheNumber)<<32 | uint64(i+1)), Cache: cacheNumber, Key: fmt.Sprintf("%06d", i)}
}

// fillPinned stores pinned entries in cache 1 until the store admits no more, and returns how many.
func fillPinned(t *testing.T, s *Store, e Entry) (count int) {
	t.Helper()
	e.Pinned, e.Version, e.Value = true, 1, make([]byte, 100)
	for ; s.Admits(numbered(1, count), 100); count++ {
		put(t, s, numbered(1, count), e)
	}
	return count
}

func withPinnedReserve(t *testing.T) (*Store, *handClock) {
	t.Helper()
	s, clock := open(t, Config{Budget: 1 << 20, MaxValue: 4 << 10})
	if s.Admits(numbered(1, 0), 1) {
		t.Error("a cache without a reserve has room")
	}
	if err := s.Reserve(1, 0.125); err != nil {
		t.Fatal(err)
	}
	return s, clock
}

func TestPinnedEntriesFillTheReserveAndStay(t *testing.T) {
	for _, kind := range []Kind{Owned, Staged} {
		s, _ := withPinnedReserve(t)
		want := int(1 << 17 / costOf(6, 100))
		if kind == Owned {
			if count := fillPinned(t, s, Entry{}); count != want {
				t.Fatalf("%d entries fit, want %d", count, want)
			}
		}
		for i := range 2 * want { // as after a failover
			put(t, s, numbered(1, i), Entry{Kind: kind, Version: 2, Value: make([]byte, 100), Pinned: true})
		}
		for i := range 20_000 {
			put(t, s, numbered(uint32(1+i%2), 10_000+i), Entry{Version: 1, Value: make([]byte, 100)})
		}
		for slot := range Slots {
			s.Promote(slot)
		}
		for i := range 2 * want {
			if _, ok := get(s, Owned, numbered(1, i)); !ok {
				t.Fatalf("%s entry %d was evicted", kind, i)
			}
		}
	}
}

func TestAdmitsOverwrites(t *testing.T) {
	s, _ := withPinnedReserve(t)
	count := fillPinned(t, s, Entry{})
	grown := 0
	for ; s.Admits(numbered(1, grown), 1000); grown++ {
		put(t, s, numbered(1, grown), Entry{Version: 2, Value: make([]byte, 1000), Pinned: true})
	}
	if bytes := s.Usage(1).Bytes; bytes > 1<<18 || bytes < 1<<18-900 {
		t.Errorf("values have grown to %d bytes, want twice the reserve", bytes)
	}
	if !s.Admits(numbered(1, count-1), 100) {
		t.Error("a value of the same size is refused")
	}
}

func TestEndedPinnedEntriesFreeRoom(t *testing.T) {
	for name, end := range map[string]func(*Store, *handClock){
		"expiry":    func(_ *Store, c *handClock) { c.at += time.Minute },
		"clear":     func(s *Store, _ *handClock) { clearEverywhere(s, 1, 1) },
		"delete":    func(s *Store, _ *handClock) { put(t, s, numbered(1, 0), Entry{Version: 2, Tombstone: true}) },
		"overwrite": func(s *Store, _ *handClock) { put(t, s, numbered(1, 0), Entry{Version: 2}) },
	} {
		s, clock := withPinnedReserve(t)
		count := fillPinned(t, s, Entry{Expires: time.Minute})
		if end(s, clock); !s.Admits(numbered(1, count), 100) {
			t.Errorf("no room after %s", name)
		}
	}
}

func TestPinnedEntriesStayBeyondTheBudget(t *testing.T) {
	s, _ := open(t, oneShard(64<<10, 1<<10))
	for i := range 100 {
		put(t, s, numbered(1, i), Entry{Version: 1, Value: make([]byte, 1000), Pinned: true})
	}
	if u := s.Usage(1); u.Entries != 100 || u.Evictions != 0 {
		t.Errorf("of 100 entries the store has %+v", u)
	}
	s.Free()
}

// stream offers new pinned keys to a store at an even pace, as a limiter does.
type stream struct {
	*Store
	clock                 *handClock
	calls, refused, reads int
}

// newStream returns a stream whose reserve holds about so many entries.
func newStream(t *testing.T, entries int) *stream {
	t.Helper()
	budget := 2 * int64(entries) * costOf(6, 0)
	s, clock := open(t, Config{Budget: budget, MaxValue: int(budget / 64)})
	reserveFor(t, s, 1, 0.5)
	return &stream{Store: s, clock: clock}
}

// offer counts the reads of a search by the note that it leaves in its shard.
func (x *stream) offer(t *testing.T, pause, ttl time.Duration) {
	x.clock.at += pause
	x.calls++
	before := make([]pins, len(x.shards))
	for i := range x.shards {
		before[i] = x.shards[i].pins
	}
	ref := numbered(1, x.calls)
	fits := x.Admits(ref, 0)
	for i := range x.shards {
		if x.shards[i].pins != before[i] {
			x.reads += int(x.shards[i].kinds[Owned].lens[pinned])
		}
	}
	if fits {
		put(t, x.Store, ref, Entry{Version: 1, Pinned: true, Expires: x.clock.at + ttl})
	} else {
		x.refused++
	}
}

// 450 keys come each second, a fifth more than fit.
func TestFullReserveCostsFewReadsForAKey(t *testing.T) {
	const pause = time.Second / 450
	for name, row := range map[string]struct {
		entries int
		clears  bool
	}{
		"default":                  {entries: 45_000},
		"larger":                   {entries: 120_000},
		"another cache is cleared": {entries: 45_000, clears: true},
	} {
		t.Run(name, func(t *testing.T) {
			x, lifetime := newStream(t, row.entries), row.entries*6/5
			for range lifetime {
				x.offer(t, pause, time.Duration(lifetime)*pause)
			}
			const calls, readsForEach = 15_000, 25
			x.reads, x.refused = 0, 0
			for i := range calls {
				if row.clears {
					x.RaiseGeneration(2, uint64(i+1))
				}
				x.offer(t, pause, time.Hour)
				if x.reads > calls*readsForEach {
					t.Fatalf("%d keys have cost %d reads", i+1, x.reads)
				}
			}
			if x.reads == 0 || x.refused > row.entries/10 { // the entries that have ended, and are not found yet
				t.Errorf("after %d reads, %d of %d keys are refused, although an entry has ended for each", x.reads, x.refused, calls)
			}
		})
	}
}

// The entries that are alive take nine tenths of the reserve.
func TestEntriesThatEndFastMakeRoomAtOnce(t *testing.T) {
	x := newStream(t, 20_000)
	for range 60_000 {
		x.offer(t, time.Second/18_000, time.Second)
	}
	if x.refused > 0 {
		t.Errorf("%d keys are refused", x.refused)
	}
}

func TestClearOfALargeReserveMakesRoomAtOnce(t *testing.T) {
	x := newStream(t, 20_000)
	for i := uint64(1); x.refused < 10; i++ {
		x.RaiseGeneration(2, i) // so each refusal follows searches in vain
		x.offer(t, time.Millisecond, time.Hour)
	}
	clearEverywhere(x.Store, 1, 1)
	if !x.Admits(numbered(1, 0), 0) {
		t.Error("there is no room")
	}
}
