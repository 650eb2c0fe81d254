package registry

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/codec"
)

func sendFloors(t *testing.T, floors cache.Floors, from, to *Registry) cache.Floors {
	t.Helper()
	piece, err := codec.DecodeWith[codec.FetchPiece](codec.AppendWith(nil, &codec.FetchPiece{Floor: floors}, from), to)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range floors.Caches {
		number, _ := to.Find([]byte(from.Name(w.Cache)), false)
		if got := piece.Floor.Of(number); got < w.Version {
			t.Fatalf("a floor has fallen from %d to %d", w.Version, got)
		}
	}
	return piece.Floor
}

// Each release evicts all entries of 1,500 new caches, and hands its floors to the next one.
func TestFloorsDoNotFillTheRegistry(t *testing.T) {
	old := newTestRegistry(t)
	var slots []cache.Floors
	for release := range 6 {
		for i := range 1500 {
			ns, err := old.Add(fmt.Append(nil, "pages-", release, "-", i))
			if err != nil {
				t.Fatalf("release %d: %v", release, err)
			}
			if i%cache.MaxFloors == 0 {
				slots = append(slots, cache.Floors{})
			}
			last := &slots[len(slots)-1]
			*last = last.Max(cache.FloorIn(ns.Number, uint64(1+i)))
		}
		next := newTestRegistry(t)
		if err := next.Reserve("not written yet", 0.1, false); err != nil {
			t.Fatal(err)
		}
		for i := range slots {
			slots[i] = sendFloors(t, slots[i], old, next)
			reserved, _ := next.Find([]byte("not written yet"), false)
			if got := slots[i].Of(reserved); got != 0 {
				t.Fatalf("release %d: the floor of a cache with a reserve has risen to %d", release, got)
			}
		}
		old = next
	}
}
