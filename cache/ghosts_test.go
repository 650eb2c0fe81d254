package cache

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestGhosts(t *testing.T) {
	lens := [queueCount]int{400, 600}
	for _, kind := range []queue{recent, frequent} {
		var g ghosts
		if got := g.take(1, lens); got != noGhost {
			t.Fatalf("take from an empty table = %v", got)
		}
		const n = 5000
		for i := range uint64(n) {
			g.add(i, kind, lens, 0)
		}
		known := 0
		for i := range uint64(n) {
			switch got := g.take(i, lens); {
			case got == noGhost:
			case got != kind:
				t.Fatalf("a ghost of kind %v has kind %v", kind, got)
			case i < uint64(n-lens[1-kind]):
				t.Fatalf("ghost %d is over its limit and still there", i)
			default:
				known++
			}
			if g.take(i, lens) != noGhost {
				t.Fatal("take found the same ghost twice")
			}
		}
		if known < lens[1-kind]*95/100 {
			t.Errorf("the table should have %d ghosts of kind %v and has %d", lens[1-kind], kind, known)
		}
		strangers := 0
		rnd := rand.New(rand.NewPCG(1, 2))
		for range 10_000 {
			if g.take(rnd.Uint64(), lens) != noGhost {
				strangers++
			}
		}
		if strangers > 1 {
			t.Errorf("take found %d hashes that were never added", strangers)
		}
	}
}

// The numbers of evictions start again at 0 after the last one.
func TestGhostNumbersWrap(t *testing.T) {
	g := ghosts{last: [queueCount]uint32{ghostNumbers - 2, 0}}
	for i := range uint64(6) {
		g.add(i, recent, [queueCount]int{10, 10}, 0)
	}
	for i := range uint64(6) {
		if got := g.take(i, [queueCount]int{10, 4}); (got == recent) != (i >= 2) {
			t.Errorf("take(%d) = %v", i, got)
		}
	}
}

func TestGhostEndsWrap(t *testing.T) {
	const day = 24 * time.Hour
	for evicted := time.Duration(0); evicted < 30*day; evicted += day {
		short, lasting := endOfGhost(&record{expires: evicted + time.Second}, evicted), endOfGhost(new(record), evicted)
		if !short.isAhead(evicted, 0) || !lasting.isAhead(evicted+day, 0) {
			t.Errorf("after %v, a ghost has ended too early", evicted)
		}
		if short.isAhead(evicted+time.Second, 0) || short.isAhead(evicted+day, 0) || lasting.isAhead(evicted, 1) {
			t.Errorf("after %v, a ghost has outlived its expiry or a clear", evicted)
		}
	}
}
