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

// verifier samples hits for Options.Verify and limits its concurrent calls. The limit is separate from that of the loaders,
// so a Verify that hangs cannot block loads.
type verifier struct {
	sampler   sampler
	comparing chan struct{}
	abandoned atomic.Int64
}

// isToVerify reports whether a hit is chosen for a verification.
func (c *core) isToVerify(r *record, now time.Duration) bool {
	if c.o.Verify == nil || r.isDue(now+c.o.Fresh/10) { // a refresh is due soon, and one hit must not cost two queries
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

// verify compares a cached record with the result of f, a fresh load of its key. A write may have been in progress, so it
// first waits for ChangeTimeout, and compares only if the record has not been invalidated by then.
func (c *core) verify(ending context.Context, cached *record, f *flight) {
	if f == nil || cached.isVerifying.Swap(true) {
		return
	}
	defer cached.isVerifying.Store(false)
	if f.wait() != nil { // the error is already counted in LoadFailures or NotStored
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
		err := c.parts.Callbacks.Call("Verify", func() error { // Call logs a panic and returns it as an error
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
