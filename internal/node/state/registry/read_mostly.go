package registry

import (
	"sync"
	"sync/atomic"
	"time"
)

// IsReadMostly measures in periods. A period ends after periodCalls calls, but lasts between shortestPeriod and longestPeriod.
const (
	periodCalls    = 256
	shortestPeriod = time.Second
	longestPeriod  = time.Minute
)

// callMix compares the reads and the writes of a cache, period by period.
type callMix struct {
	writtenOften atomic.Bool // the cache was not read-mostly in the last period
	nextLook     atomic.Int64

	mu                    sync.Mutex // guards what follows
	began                 time.Duration
	reads, writes, served uint64 // the counters when the period began
}

// IsReadMostly reports whether this node has lately read the cache at least twice as often as all nodes have written it.
// It is also true for a cache with few writes.
func (c Counts) IsReadMostly(members int, now time.Duration) bool {
	if int64(now) >= c.mix.nextLook.Load() && c.mix.mu.TryLock() {
		c.measureMix(uint64(members), now)
		c.mix.mu.Unlock()
	}
	return !c.mix.writtenOften.Load()
}

func (c Counts) measureMix(members uint64, now time.Duration) {
	m := &c.mix
	m.nextLook.Store(int64(now + shortestPeriod))
	owned, near, backup := c.Hits.Sum()
	allReads := owned + near + backup + c.FromPeers.Load() + c.Misses.Load()
	allWrites, allServed := c.Writes.Load(), c.WritesServed.Load()
	reads := allReads - m.reads
	writes := allWrites - m.writes + (allServed-m.served)*members // assumes that each member serves about as many writes

	isFirst := m.began == 0 // ignore the first period, whose writes have only filled the cache
	if !isFirst && reads+writes < periodCalls && now < m.began+longestPeriod {
		return
	}
	m.writtenOften.Store(!isFirst && writes >= periodCalls/4 && reads < 2*writes)
	m.began, m.reads, m.writes, m.served = now, allReads, allWrites, allServed
}
