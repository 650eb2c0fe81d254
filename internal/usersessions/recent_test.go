package usersessions

import (
	"strconv"
	"testing"
	"time"
)

func TestRecentCounts(t *testing.T) {
	r, now := NewRecent(time.Minute), time.Now()
	r.Remove("a")
	r.Add("a", now)
	r.Add("a", now.Add(time.Minute)) // in the next generation
	for _, want := range []bool{true, true, false} {
		if r.Has("a") != want || r.Has("b") {
			t.Errorf("a: %v, want %v; b: %v", r.Has("a"), want, r.Has("b"))
		}
		r.Remove("a")
	}
}

func TestRecentForgetsInTime(t *testing.T) {
	r, now := NewRecent(time.Minute), time.Now()
	r.Add("first", now)
	r.Add("a", now.Add(59*time.Second))
	for seconds := 60; seconds <= 120; seconds++ {
		r.Add("other", now.Add(time.Duration(seconds)*time.Second))
		if r.Has("a") != (seconds < 120) {
			t.Fatalf("after %d s: %v", seconds, r.Has("a"))
		}
	}
}

// Clients can send any number of tokens.
func TestRecentIsBounded(t *testing.T) {
	r, now := NewRecent(time.Minute), time.Now()
	for i := range 2*maxRecent + 1 {
		r.Add(strconv.Itoa(i), now)
	}
	if r.Has("0") || !r.Has(strconv.Itoa(maxRecent)) {
		t.Errorf("it has %d and %d tokens", len(r.previous), len(r.current))
	}
}
