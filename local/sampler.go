package local

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// sampler chooses up to one hit of each second. It draws that hit's number in advance, from as many as the busiest of the
// recent seconds had. So the last hit of a request has the same chance as the first. Only seconds with hits count.
type sampler struct {
	ends   atomic.Int64 // this second, on the node's clock
	ahead  atomic.Int64 // the hits before the chosen one; negative after it
	stride atomic.Int64 // one in so many hits counts for all of them, because a shared counter is slow

	mu      sync.Mutex // guards what follows
	drawn   int64
	recent  [64]int64 // the hits of each second
	busiest int64     // of all seconds
}

// chooses counts a hit.
func (s *sampler) chooses(now time.Duration) bool {
	if int64(now) >= s.ends.Load() {
		s.beginSecond(now)
	}
	stride := s.stride.Load()
	if stride > 1 && rand.N(stride) != 0 {
		return false
	}
	ahead := s.ahead.Add(-stride)
	return ahead < 0 && ahead+stride >= 0
}

// prolong continues a second that has ended while a hit queried. Otherwise each hit of a lone request would begin a
// second of its own, and be chosen.
func (s *sampler) prolong(now time.Duration) {
	if ends := s.ends.Load(); int64(now) >= ends {
		s.ends.CompareAndSwap(ends, int64(now+time.Second))
	}
}

func (s *sampler) beginSecond(now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if int64(now) < s.ends.Load() {
		return
	}
	copy(s.recent[1:], s.recent[:])
	s.recent[0] = max(s.drawn-s.ahead.Load(), 1)
	hits := slices.Max(s.recent[:])
	s.stride.Store(1 + hits/4096)
	s.busiest = max(s.busiest, hits)
	if rand.N(4) == 0 { // this reaches the end of a large request that is rare
		hits = s.busiest
	}
	s.drawn = rand.N(hits)
	s.ahead.Store(s.drawn)
	s.ends.Store(int64(now + time.Second))
}
