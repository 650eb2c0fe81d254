package local

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/tasks"
)

const (
	verifyEvery = time.Second
	// maxComparisons is how many calls of Options.Verify run at a time.
	maxComparisons = 16
)

// verifier has the limits of Options.Verify. They are its own, so that a function that hangs takes no place of a loader.
type verifier struct {
	next      atomic.Int64 // when a hit may start the next verification, on the node's clock
	comparing chan struct{}
	abandoned atomic.Int64
}

// verifyOne starts the verification of one of the hits, if it is time for that.
func (c *Cache[K, V]) verifyOne(ctx context.Context, hits []hit[K, V], now time.Duration) {
	next := c.verifier.next.Load()
	if int64(now) < next {
		return
	}
	h := hits[rand.N(len(hits))]
	if h.record.isDue(now + c.o.Fresh/10) { // it may get a refresh, and a hit must not cost two queries
		return
	}
	if h.record.isVerifying.Load() || !c.verifier.next.CompareAndSwap(next, int64(now+verifyEvery)) {
		return
	}
	h.record.isVerifying.Store(true)
	chosen := hit[K, V]{c.keys.clone(h.key), h.record}
	from := c.originOf(ctx, callback.Nesting{})
	c.parts.Tasks.Go(func(ending context.Context) { // ends after a query and ChangeTimeout
		defer chosen.record.isVerifying.Store(false)
		c.verify(ending, from, chosen)
	})
}

// verify queries a key again. The source may just have changed, so it compares only if no change follows.
func (c *Cache[K, V]) verify(ending context.Context, from origin, cached hit[K, V]) {
	f := c.queryAgain(from, []hit[K, V]{cached}, false)[0]
	if f == nil || f.err != nil { // LoadFailures has counted it
		return
	}
	tasks.Sleep(ending, c.o.ChangeTimeout)
	if !c.isCurrent(cached.record, c.parts.Journal.Sync(ending)) {
		return
	}
	err := c.parts.Callbacks.SpawnOneOf(c.verifier.comparing, &c.verifier.abandoned, func(_ context.Context, r *callback.Run) {
		r.Start(c.o.LoadTimeout, func() { c.compare(cached, f.record) })
		select {
		case <-r.Returned:
		case <-r.Overdue.C:
			c.parts.Log.Warn("cluster: Verify has not returned within LoadTimeout", "cache", c.name)
		}
	})
	if err != nil && ending.Err() == nil {
		c.parts.Log.Warn("cluster: a value is not verified", "cache", c.name, "err", err)
	}
}

// compare drops and reports a cached record that differs from the loaded one.
func (c *Cache[K, V]) compare(cached hit[K, V], loaded *record[V]) {
	same := cached.record.missing == loaded.missing
	if same && !loaded.missing {
		err := c.parts.Callbacks.Call("Verify", func() error { // it logs a panic
			same = c.o.Verify(cached.key, cached.record.value, loaded.value)
			return nil
		})
		if err != nil {
			return
		}
	}
	c.counts.Local.Verified.Add(1)
	if same {
		return
	}
	c.discard(cached.key, cached.record)
	count := c.counts.Local.Differed.Add(1)
	c.parts.Log.Warn("cluster: a value of a local cache differs from its source, and no change has named it. "+
		"Look for a write without an invalidation, a late outbox, or a caller that changes a shared value",
		"cache", c.name, "count", count)
}
