package local

import (
	"context"
	"errors"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/journal"
)

var errNoFunction = errors.New("local: GetOrLoad needs a function, and has got nil")

// GetOrLoad is Get with load in the place of Options.Load. All callers of a key share the result, so the key must have all
// that the result depends on. Never query in a transaction, whose rows may be old, or may be rolled back.
//
// load runs at most once, on the caller's goroutine, so it may use the request's variables. Its context ends with ctx, or
// after LoadTimeout, and has only the values of LoadContext. Pass that context to nested reads. A panic reaches this caller,
// and those that wait get an error. Once ctx has ended, the result is dropped, and one of them queries instead.
// So use Options.Load for a query that may outlast its requests.
//
// If nested reads get the request's context and not that of load, a circular read fails only after LoadTimeout, and all
// nested reads fail while 1,024 of the cache's functions are running.
//
// With Fresh or Verify, a hit may call load too. If that fails, it returns the cached value, unless that has expired or
// was invalidated. After a timeout, no hit calls its function for as long again, and for at least a second.
// While a hit calls load, other callers get the cached value. But a page whose values all need a refresh is as slow as
// without a cache.
func (c *Cache[K, V]) GetOrLoad(ctx context.Context, key K, load func(ctx context.Context) (V, error)) (v V, err error) {
	if load == nil {
		return v, c.failRead(errNoFunction)
	}
	view := c.parts.Journal.Sync(ctx)
	r := c.current(key, view)
	if r == nil {
		return c.loadOne(ctx, key, view, load)
	}
	if c.followsHits && (r.isDue(view.Now) || c.isToVerify(r, view.Now)) {
		r, err = c.queryInCall(ctx, hit[K, V]{key, r}, view, load)
		if err != nil {
			return v, c.failRead(err)
		}
	}
	c.countHit(r)
	return c.valueOf(r)
}

// queryInCall refreshes a hit that is due, and verifies any other, unless it would have to wait. It returns the call's result.
func (c *Cache[K, V]) queryInCall(ctx context.Context, h hit[K, V], view journal.View, load func(context.Context) (V, error)) (*record[V], error) {
	if ctx.Err() != nil || c.isPaused(h, view.Now) {
		return h.record, nil
	}
	var free func() // of a refresh's place
	if h.record.isDue(view.Now) {
		if c.claim(h, view.Now) {
			free, _ = c.refreshes.TryRun(c.records.index.hash(h.key))
		}
		if free == nil {
			return h.record, nil
		}
	}
	by := newCaller[V](ctx)
	f := c.startInCall(ctx, h, view, by, free)
	if f == nil {
		return h.record, nil
	}
	own := read[K, V]{flight: f, isOwn: true}
	by.serve(ctx, f.done, load)
	c.await(ctx, &own, view)
	c.pauseAfter(own.err, view.Now)
	if f.query.isProbe {
		c.verifier.sampler.prolong(c.parts.Clock.Uptime())
	}
	if (f.query.isProbe || own.err != nil) && c.isAlive(h.record) {
		return h.record, nil
	}
	return own.record, own.err
}

// startInCall starts a refresh if it gets the function that frees its place, and otherwise a verification.
// The background concludes both, because the caller's function may never return.
func (c *Cache[K, V]) startInCall(ctx context.Context, h hit[K, V], view journal.View, by *caller[V], free func()) *flight[K, V] {
	kept := hit[K, V]{c.keys.clone(h.key), h.record}
	q := &query[K, V]{cache: c, caller: by, isProbe: free == nil}
	f := q.startAgain(c.originOf(ctx, callback.NestingOf(ctx)), view, kept)[0]
	c.parts.Tasks.Go(func(ending context.Context) { // ends after the query and ChangeTimeout
		c.pauseAfter(f.wait(), view.Now)
		if q.isProbe {
			c.verify(ending, kept, f)
			return
		}
		c.finishRefresh(kept, f)
		free()
	})
	return f
}

// shortestTimeout is the time after which any failure counts as a timeout, because drivers have their own.
const shortestTimeout = 100 * time.Millisecond

// pauseAfter keeps hits from querying for as long as a timeout has taken, or a request would wait at each of its hits.
func (c *Cache[K, V]) pauseAfter(err error, begun time.Duration) {
	now := c.parts.Clock.Uptime()
	took := min(now-begun, c.o.LoadTimeout)
	isTimeout := errors.Is(err, context.DeadlineExceeded) || took >= min(shortestTimeout, c.o.LoadTimeout)
	if err == nil || !isTimeout {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	until := now + max(took, time.Second)
	c.pausedUntil.Store(max(c.pausedUntil.Load(), int64(until)))
}

// isPaused also holds a failing key back for a second from its first hit after a pause. Otherwise that key could begin
// each next pause before the rest of its request has had a turn.
func (c *Cache[K, V]) isPaused(h hit[K, V], now time.Duration) bool {
	r, until := h.record, c.pausedUntil.Load()
	if int64(now) < until {
		return true
	}
	if r.isDue(now) && r.pausedUntil.Load() < until && c.refreshes.HasFailed(c.records.index.hash(h.key)) {
		r.pausedUntil.Store(int64(now + time.Second))
	}
	return int64(now) < r.pausedUntil.Load()
}
