package cache

import (
	"fmt"
	"testing"
)

func numbered(cacheNumber uint32, i int) Ref {
	return Ref{Hash: mix(uint64(cacheNumber)<<32 | uint64(i+1)), Cache: cacheNumber, Key: fmt.Sprintf("%06d", i)}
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
