package local

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/callback"
)

// maxComparisons is how many calls of Options.Verify run at a time.
const maxComparisons = 16

// verifier has the limits of Options.Verify. They are its own, so that a function that hangs takes no place of a loader.
type verifier struct {
	sampler   sampler
	comparing chan struct{}
	abandoned atomic.Int64
}

// isToVerify reports whether a hit is chosen for a verification.
func (c *core) isToVerify(r *record, now time.Duration) bool {
	if c.o.Verify == nil || r.isDue(now+c.o.Fresh/10) { // it may get a refresh, and a hit must not cost two queries
		return false
	}
	return c.verifier.sampler.chooses(now) && !r.isVerifying.Load()
}

func (c *core) verifyInBackground(ctx context.Context, chosen *record) {
	from := c.originOf(ctx, callback.Nesting{}, c.parts.Callbacks.CallHere)
	c.parts.Tasks.Go(func(ending context.Context) { // ends after a query and ChangeTimeout
		q := c.newQuery(1, false)
		q.isProbe = true
		flights := q.startAgain(from, c.parts.Journal.Sync(ending), chosen)
		c.verify(ending, chosen, flights[0])
	})
}

// verify waits for a flight of addAgain. The source may just have changed, so it compares only if no change follows.
func (c *core) verify(ending context.Context, cached *record, f *flight) {
	if f == nil || cached.isVerifying.Swap(true) {
		return
	}
	defer cached.isVerifying.Store(false)
	if f.wait() != nil { // LoadFailures has counted it
		return
	}
	tasks.Sleep(ending, c.o.ChangeTimeout)
	if !c.isCurrent(cached, c.parts.Journal.Sync(ending)) {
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
func (c *core) compare(cached, loaded *record) {
	same := cached.missing == loaded.missing
	if same && !loaded.missing {
		err := c.parts.Callbacks.Call("Verify", func() error { // it logs a panic
			same = c.o.Verify(cached, loaded)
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
	c.discard(cached)
	count := c.counts.Local.Differed.Add(1)
	c.parts.Log.Warn("cluster: a value of a local cache differs from its source, and was not invalidated. "+
		"Look for a write without an invalidation, a late outbox, or a caller that modifies a value despite local.Share",
		"cache", c.name, "count", count)
}
