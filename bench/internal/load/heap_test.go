package load

import (
	"math"
	"runtime"
	"testing"
	"time"
)

func TestUnpaidCollections(t *testing.T) {
	c := Collection{CPU: time.Second, Every: 1000}
	for g, want := range map[Garbage]time.Duration{
		{Bytes: 250}:                  250 * time.Millisecond,
		{Bytes: 250, Collections: 1}:  -750 * time.Millisecond,
		{Bytes: 3000, Collections: 3}: 0,
	} {
		if got := c.Unpaid(g); got != want {
			t.Errorf("%+v: %v are unpaid, want %v", g, got, want)
		}
	}
}

func TestAgeHeapGrowsTheHeapToItsGoal(t *testing.T) {
	live := make([]byte, 64<<20)
	c := Collect()
	before := GarbageSoFar()
	AgeHeap()
	made := GarbageSoFar().since(before)
	runtime.KeepAlive(live)
	if due := c.Due(made); made.Collections == 0 || math.Round(due) < 1 {
		t.Errorf("%d collections have run, and %.2f were due", made.Collections, due)
	}
}
