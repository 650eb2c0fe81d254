//go:build long

package cache

import (
	"testing"
	"time"
)

// fillPinned stores pinned entries in cache 1 until the store admits no more, and returns how many.
func fillPinned(t *testing.T, s *Store, e Entry) (count int) {
	t.Helper()
	e.Pinned, e.Version, e.Value = true, 1, make([]byte, 100)
	for ; s.Admits(numbered(1, count), 100); count++ {
		put(t, s, numbered(1, count), e)
	}
	return count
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
	calls, refused, reads int // reads are of records
}

// newStream returns a stream whose reserve holds about so many entries. Cache 2 has the other pinned entries.
func newStream(t *testing.T, entries, others int) *stream {
	t.Helper()
	budget := 2 * int64(entries+others) * costOf(6, 0)
	s, clock := open(t, Config{Budget: budget, MaxValue: int(budget / 64)})
	reserveFor(t, s, 1, 0.5*float64(entries)/float64(entries+others))
	for i := range others {
		put(t, s, numbered(2, i), Entry{Version: 1, Pinned: true})
	}
	x := &stream{Store: s, clock: clock}
	for i := range s.shards {
		owned := &s.shards[i].kinds[Owned]
		find := owned.find
		owned.find = func(hash uint64, n uint32) *record {
			x.reads++
			return find(hash, n)
		}
	}
	return x
}

func (x *stream) offer(t *testing.T, pause, ttl time.Duration) {
	x.clock.at += pause
	x.calls++
	if ref := numbered(1, x.calls); x.Admits(ref, 0) {
		put(t, x.Store, ref, Entry{Version: 1, Pinned: true, Expires: x.clock.at + ttl})
	} else {
		x.refused++
	}
}

// 450 keys come each second, a fifth more than fit. Then an entry ends for each new key.
func TestFullReserveCostsFewReadsForAKey(t *testing.T) {
	const pause, entries, lifetime = time.Second / 450, 10_000, 12_000
	for _, clearsAnother := range []bool{false, true} {
		x := newStream(t, entries, 0)
		for range lifetime {
			x.offer(t, pause, lifetime*pause)
		}
		const calls = entries / 2
		x.reads, x.refused = 0, 0
		for i := range calls {
			if clearsAnother {
				x.RaiseGeneration(2, uint64(i+1))
			}
			x.offer(t, pause, time.Hour)
			if x.reads > 2*calls {
				t.Fatalf("%d keys have cost %d reads", i+1, x.reads)
			}
		}
		if x.reads == 0 || x.refused > 0 {
			t.Errorf("after %d reads, %d of %d keys are refused", x.reads, x.refused, calls)
		}
	}
}

// The entries that are alive take nine tenths of the reserve, as locks may beside a limiter's many counts.
func TestEntriesThatEndFastMakeRoomAtOnce(t *testing.T) {
	x := newStream(t, 2000, 20_000)
	for range 10_000 {
		x.offer(t, time.Second/1800, time.Second)
	}
	if x.refused > 0 {
		t.Errorf("%d keys are refused", x.refused)
	}
}

func TestEachClearOfAFullReserveMakesRoomAtOnce(t *testing.T) {
	s, _ := withPinnedReserve(t)
	fill := func(version uint64) (count int) {
		e := Entry{Version: version, Generation: s.NewestGeneration(1), Pinned: true, Tags: []uint64{7}}
		for ; s.Admits(numbered(1, int(version)*1000+count), 0); count++ {
			put(t, s, numbered(1, int(version)*1000+count), e)
		}
		return count
	}
	want := fill(1)
	for i, end := range []func(version uint64){
		func(uint64) { clearEverywhere(s, 1, 1) },
		func(version uint64) { s.InvalidateTagIn(1, 7, version) },
		func(version uint64) { s.InvalidateTagIn(AnyCache, 7, version) },
		func(version uint64) { s.InvalidateTagIn(1, AllTags, version) },
	} {
		version := uint64(i + 1)
		end(version)
		if got := fill(version + 1); got != want {
			t.Errorf("after clear %d, %d entries fit, want %d", i, got, want)
		}
	}
}
