package cache

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

// The caches of a crowded store. All its entries are of one size.
const (
	loadedCache uint32 = iota
	setCache
	nearCache

	crowdedEntries = 4000
	crowdedValue   = 1000
	crowdedCost    = Overhead + 8 + crowdedValue
)

// crowded is a store whose ticks the test makes. Odd versions are a loader's.
type crowded struct {
	*Store
	t      *testing.T
	random *rand.Rand
	next   int // key of a new owned entry
}

// newCrowded returns a store that is full, with so many loaded values. The other entries are older.
func newCrowded(t *testing.T, loaded int) *crowded {
	s, err := New(Config{
		Budget: crowdedEntries * crowdedCost, MaxValue: 32 << 10, Clock: func() time.Duration { return 1 },
		ByLoader: func(version uint64) bool { return version%2 == 1 },
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Close()
	s.AllowDisplacing(loadedCache, true)
	c := &crowded{Store: s, t: t, random: rand.New(rand.NewPCG(1, 1))}
	c.add(setCache, crowdedEntries-loaded)
	c.add(loadedCache, loaded)
	c.limitNearCopies()
	return c
}

func (c *crowded) ref(cacheNumber uint32, key int) Ref {
	return Ref{Hash: mix(uint64(cacheNumber)<<32 | uint64(key)), Cache: cacheNumber, Key: strconv.Itoa(10_000_000 + key)}
}

func (c *crowded) put(cacheNumber uint32, key int) {
	e := Entry{Version: 1 + uint64(cacheNumber), Value: make([]byte, crowdedValue)}
	if _, err := c.Put(c.ref(cacheNumber, key), e); err != nil {
		c.t.Error(err)
	}
}

func (c *crowded) add(cacheNumber uint32, count int) {
	for range count {
		c.put(cacheNumber, c.next)
		c.next++
	}
}

func (c *crowded) expect(what string, got, least, most int) {
	c.t.Helper()
	if got < least || got > most {
		c.t.Errorf("%d %s, want %d to %d", got, what, least, most)
	}
}
