package cache

import (
	"math/rand/v2"
	"testing"
)

// Two stores forget entries of thousands of caches, and tell each other their floors.
func TestFloorsStaySmallAndSpareReserves(t *testing.T) {
	const caches = 3000
	random := rand.New(rand.NewPCG(1, 1))
	var stores [2]*Store
	var want [2][caches]uint64
	for i := range stores {
		stores[i], _ = withPinnedReserve(t)
		for number := range uint32(allReserves) {
			if err := stores[i].Reserve(number, 0.01); err != nil {
				t.Fatal(err)
			}
		}
	}
	for step := range uint64(2000) {
		at := random.IntN(2)
		gone := Watermark{random.Uint32N(caches) >> random.IntN(8), step + random.Uint64N(100)}
		sh, sl := stores[at].lockSlot(0)
		sh.forget(sl, Owned, gone, true)
		sh.unlock()
		want[at][gone.Cache] = max(want[at][gone.Cache], gone.Version)
		if random.IntN(50) > 0 {
			continue
		}
		stores[at].RaiseFloors(0, stores[1-at].Floors(0))
		got := stores[at].Floors(0)
		if len(got.Caches) > MaxFloors || !got.Covers(stores[1-at].Floors(0)) {
			t.Fatalf("the floors are too many, or lack the other store's: %v", got)
		}
		for number := range uint32(caches) {
			exact := max(want[0][number], want[1][number])
			want[at][number] = exact
			if floor := got.Of(number); floor < exact || floor > exact && number < allReserves {
				t.Fatalf("cache %d has the floor %d, and has forgotten up to %d", number, floor, exact)
			}
		}
	}
}

func TestEvictionRaisesOnlyTheFloorOfItsCache(t *testing.T) {
	c := newCrowded(t, crowdedEntries)
	c.add(loadedCache, crowdedEntries*2)
	floors := c.Floors(int(c.ref(loadedCache, 0).Hash % Slots))
	if floors.Of(loadedCache) != 1 || floors.Of(setCache) != 0 {
		t.Errorf("the floors are %v", floors)
	}
}
