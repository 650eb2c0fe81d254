//go:build long

package cache

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"
)

// read fetches a key of another node, unless there is a copy.
func (c *crowded) read(key int) {
	ref := c.ref(nearCache, key)
	if !c.Get(Near, ref.Hash, ref.Cache, ref.Key, new(Hit)) {
		_, _ = c.Put(ref, Entry{Kind: Near, Version: 2, Value: make([]byte, crowdedValue), LeaseEnd: time.Hour}) // it may not fit
	}
}

// readHot reads each of some keys about six times, and ends with a tick.
func (c *crowded) readHot(keys int) {
	for range 6 * keys {
		c.read(c.random.IntN(keys))
	}
	c.limitNearCopies()
}

// reload stores the first loaded values again, as far as they were displaced. So all entries still fit.
func (c *crowded) reload(loaded int) {
	for key := crowdedEntries - loaded; key < crowdedEntries; key++ {
		c.put(loadedCache, key)
	}
}

func (c *crowded) copies() int { return c.Usage(nearCache).Entries }

func TestHotCopiesGetAnEighth(t *testing.T) {
	c := newCrowded(t, crowdedEntries/2)
	for range 15 {
		c.readHot(crowdedEntries / 5)
	}
	c.expect("copies", c.copies(), crowdedEntries/9, crowdedEntries/8)
	c.expect("values that were set", c.Usage(setCache).Entries, crowdedEntries/2, crowdedEntries/2)
}

func TestHotCopiesLeaveASmallCacheMostOfItsRoom(t *testing.T) {
	const loaded = crowdedEntries / 10
	c := newCrowded(t, loaded)
	for range 10 {
		c.readHot(crowdedEntries / 20)
	}
	c.expect("loaded values", c.Usage(loadedCache).Entries, loaded*2/3, loaded*5/6)
}

// A tenth of the new entries are set, and nobody reads them. Without hot copies they would have a tenth of the store.
func TestSkippedValuesDoNotPushOutTheLoadedOnes(t *testing.T) {
	c := newCrowded(t, crowdedEntries)
	most := 0
	for range 100 {
		c.readHot(crowdedEntries / 10)
		c.add(loadedCache, 360)
		c.add(setCache, 40)
		most = max(most, c.Usage(setCache).Entries)
	}
	c.expect("values that were set", most, crowdedEntries/10, crowdedEntries*3/10)
}

func TestUnreadValuesMakeRoomInTheEnd(t *testing.T) {
	c := newCrowded(t, crowdedEntries/2)
	for range 40 {
		c.readHot(crowdedEntries / 10)
		c.add(loadedCache, crowdedEntries/20)
	}
	c.expect("values that were set", c.Usage(setCache).Entries, 0, 0)
	c.expect("copies", c.copies(), crowdedEntries/12, crowdedEntries/10)
}

func TestCopiesReturnIfYieldingEvictsNothing(t *testing.T) {
	const loaded, hot = crowdedEntries / 2, crowdedEntries / 10
	c := newCrowded(t, loaded)
	for tick := 0; c.near.yieldTicks == 0; tick++ {
		if tick == 100 {
			t.Fatal("the copies never yield")
		}
		c.readHot(hot)
		c.reload(loaded)
	}
	c.expect("copies while they yield", c.copies(), 0, 0)
	for range stalledTicks + 2 {
		c.limitNearCopies()
	}
	for range 5 {
		c.readHot(hot)
	}
	c.expect("copies afterwards", c.copies(), hot*9/10, hot)
	c.expect("values that were set", c.Usage(setCache).Entries, loaded, loaded)
}

func TestDisplacingInParallelKeepsWhatFits(t *testing.T) {
	c := newCrowded(t, crowdedEntries/2)
	var all sync.WaitGroup
	for worker := range uint64(4) {
		all.Go(func() {
			r := rand.New(rand.NewPCG(worker, 1))
			for range 5000 {
				c.read(r.IntN(crowdedEntries / 10))
				c.put(loadedCache, crowdedEntries/2+r.IntN(crowdedEntries/2))
			}
		})
	}
	all.Wait()
	c.expect("values that were set", c.Usage(setCache).Entries, crowdedEntries/2, crowdedEntries/2)
	c.expect("copies", c.copies(), 1, crowdedEntries/8)
	c.expect("bytes", int(c.Stats().Bytes), 0, int(c.budget))
}
