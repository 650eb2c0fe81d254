package scsstore

import (
	"strconv"
	"testing"
	"time"
)

// addNew adds new tokens, and returns how many of them looked known.
func addNew(s *seen, prefix string, count int, now time.Time) (known int) {
	for i := range count {
		if s.add(prefix+strconv.Itoa(i), now) {
			known++
		}
	}
	return known
}

func TestSeenKeepsTokensUnderLoad(t *testing.T) {
	start := time.Now()
	s := newSeen(start)
	addNew(s, "a", seenAtLeast+10, start)
	last := start.Add(seenFor - 1) // just before the filters change places
	s.add("slow", last)
	for _, after := range []time.Duration{1, seenFor / 2, seenFor} {
		addNew(s, after.String(), seenAtLeast+10, last.Add(after))
	}
	if !s.add("slow", last.Add(seenFor)) {
		t.Error("a token was forgotten too early")
	}
}

func TestSeenKeepsTokensWhileThereIsRoom(t *testing.T) {
	start := time.Now()
	s := newSeen(start)
	s.add("slow", start)
	for hour := range 100 {
		addNew(s, strconv.Itoa(hour)+"/", 10, start.Add(time.Duration(hour)*time.Hour))
	}
	if !s.add("slow", start.Add(100*time.Hour)) {
		t.Error("a token was forgotten without need")
	}
}

func TestSeenTellsNewTokens(t *testing.T) {
	now := time.Now()
	s := newSeen(now)
	known := 0
	for round := range 6 {
		known += addNew(s, strconv.Itoa(round)+"/", seenAtLeast+10, now)
		now = now.Add(seenFor)
	}
	if known > 10 { // 0.1 are expected, and 170 if no token were forgotten
		t.Errorf("%d of 600,000 new tokens looked known", known)
	}
}
