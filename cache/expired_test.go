//go:build long

package cache

import (
	"testing"
	"time"
)

// The budget is a fifth larger than the live entries.
func TestExpiredEntriesGoBeforeLiveOnes(t *testing.T) {
	for name, c := range map[string]struct {
		sessions, sessionBytes int
		pages, pageBytes       int    // that are live at a time
		slots                  uint64 // in use
		copies                 bool   // near copies take all room that is left
	}{
		"large pages":      {2000, 4000, 100, 40_000, Slots, false},
		"mostly pages":     {200, 4000, 200, 40_000, Slots, false},
		"few huge pages":   {40_000, 100, 4, 250_000, Slots, false},
		"small pages":      {200, 40_000, 5000, 100, Slots, false},
		"all of one size":  {5000, 400, 5000, 400, Slots, false},
		"a large cluster":  {2000, 4000, 100, 40_000, 20, false},
		"near copies":      {2000, 4000, 100, 40_000, Slots / 3, true},
		"near, huge pages": {2000, 4000, 8, 250_000, Slots / 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			budget := (int64(c.sessions)*costOf(0, c.sessionBytes) + int64(c.pages)*costOf(0, c.pageBytes)) * 6 / 5
			s, clock := open(t, Config{Budget: budget, MaxValue: max(c.sessionBytes, c.pageBytes)})
			var count uint64
			next := func() Ref {
				count++
				return Ref{Hash: mix(count)/Slots*Slots + mix(^count)%c.slots}
			}
			session, page := make([]byte, c.sessionBytes), make([]byte, c.pageBytes)
			for range c.sessions {
				put(t, s, next(), Entry{Version: 1, Value: session, Expires: time.Hour})
			}
			for range 3 * budget / costOf(0, c.pageBytes) {
				clock.at += time.Second / time.Duration(c.pages)
				put(t, s, next(), Entry{Version: 1, Value: page, Expires: clock.at + time.Second})
				for i := 0; c.copies && i < c.pageBytes/c.sessionBytes; i++ {
					_, _ = s.Put(next(), Entry{Kind: Near, Version: 1, Value: session, LeaseEnd: time.Hour}) // it may find no room
				}
			}
			if st := s.Stats().Owned; st.Evictions > 0 || st.Expirations == 0 {
				t.Errorf("%d live entries were evicted, and %d have expired", st.Evictions, st.Expirations)
			}
		})
	}
}

// An overwrite may move an entry's end either way.
func TestFullStoreFreesExactlyWhatHasExpired(t *testing.T) {
	const entries = 4000
	s, clock := open(t, Config{Budget: entries * costOf(0, 0), MaxValue: 1})
	ends := []time.Duration{0, time.Second, time.Hour}
	for i := range uint64(entries) {
		put(t, s, Ref{Hash: mix(i)}, Entry{Version: 1, Expires: ends[i%3]})
		put(t, s, Ref{Hash: mix(i)}, Entry{Version: 2, Expires: ends[i/3%3]})
	}
	clock.at = time.Second
	var expired uint64
	for i := range uint64(entries) {
		if i/3%3 == 1 {
			expired++
			put(t, s, Ref{Hash: mix(entries + i)}, Entry{Version: 1})
		}
	}
	if st := s.Stats().Owned; st.Evictions > 0 || st.Expirations != expired {
		t.Errorf("%d entries were evicted, and %d of %d have expired", st.Evictions, st.Expirations, expired)
	}
}

// The headroom grows with the budget, and one Put must not wait for all of it.
func TestOnePutFreesOnlyAPartOfTheHeadroom(t *testing.T) {
	const small, large = 10_000, 64
	value := make([]byte, 1<<20)
	s, clock := open(t, Config{Budget: small*costOf(0, 0) + large*costOf(0, len(value)), MaxValue: len(value)})
	for i := range uint64(large) {
		put(t, s, Ref{Hash: mix(i)}, Entry{Version: 1, Value: value})
	}
	for i := range uint64(small) {
		put(t, s, Ref{Hash: mix(large + i)}, Entry{Version: 1, Expires: time.Second})
	}
	clock.at = time.Second
	put(t, s, Ref{Hash: mix(large + small)}, Entry{Version: 1})
	if st := s.Stats().Owned; st.Evictions > 0 || st.Expirations > small/4 {
		t.Errorf("one Put has evicted %d entries, and freed %d", st.Evictions, st.Expirations)
	}
}
