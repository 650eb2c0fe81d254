package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/requestctx"
)

// A value that is older than Options.Fresh is loaded again while it is still served. The key's owner gives
// one node at a time the turn for that. The values of one call share a run of LoadMany. Those of different
// calls never do, because each call has its own context.

// replaces reports whether the loader of a refresh has returned a new value, or has found that there is none.
func (r *load) replaces() bool { return r.turn != nil && (r.err == nil || isMiss(r.err)) }

// isStale reports whether a value is due for a refresh.
func (c *Cache[V]) isStale(f *found) bool {
	return c.o.Fresh > 0 && c.isOlder(f, spread(c.o.Fresh, f.Version))
}

// isOlder reports whether a value has that age, and was not just loaded for the caller.
func (c *Cache[V]) isOlder(f *found, age time.Duration) bool {
	return f.Version != 0 && c.n.clock.Age(f.Version) > age && f.source != sourceLoaded
}

// spread shortens a time by up to a tenth, by the entry's version. So values that came together
// are not refreshed together, unless they are read together.
func spread(d time.Duration, version uint64) time.Duration {
	return d - d/10*time.Duration(ring.Mix(version)%64)/64
}

// claimRefresh appends the refresh of a value, unless this node has one or pauses after the last.
func (c *Cache[V]) claimRefresh(list []*load, hash uint64, key string, version uint64) []*load {
	if !c.refreshes.claim(hash) {
		return list
	}
	o := reading(c.known(), hash, strings.Clone(key), codec.Want{Load: true, Over: version, Due: true})
	return append(list, &load{op: *o})
}

// refreshOne returns old, unless a refresh within the call replaces it or outlasts it.
func (c *Cache[V]) refreshOne(ctx context.Context, hash uint64, key string, l *loader, f *found, old V) (none V, _ error) {
	list := c.claimRefresh(nil, hash, key, f.Version)
	if c.refreshInBackground(ctx, l, list) {
		return old, nil
	}
	c.refreshInCall(ctx, l, list)
	r := list[0]
	if !r.replaces() && !f.hasEnded(c.n.clock.Uptime()) {
		return old, nil
	}
	if r.turn == nil { // no loader has run
		err := c.load(ctx, hash, key, 0, l, f)
		return c.reloaded(ctx, hash, key, l, f, err)
	}
	*f = r.found
	if r.err != nil {
		return none, r.err
	}
	return c.value(hash, key, l, f)
}

// refreshMany refreshes the values of a GetMany if one of them is due. It includes those that are due
// soon, which would each need a query of their own.
func (c *Cache[V]) refreshMany(ctx context.Context, read *manyRead, values map[string]V) {
	if c.o.Fresh == 0 || !slices.ContainsFunc(read.got, func(f found) bool { return c.isStale(&f) }) {
		return
	}
	var list []*load
	for i, key := range read.keys {
		if read.errs[i] == nil && c.isOlder(&read.got[i], c.o.Fresh-c.o.Fresh/10) {
			list = c.claimRefresh(list, read.hashes[i], key, read.got[i].Version)
		}
	}
	if c.refreshInBackground(ctx, c.loader, list) {
		return
	}
	c.refreshInCall(ctx, c.loader, list)
	replaced := make(map[string]*load)
	for _, r := range list {
		if !r.replaces() {
			continue
		}
		replaced[r.key] = r
		if r.err != nil {
			delete(values, r.key)
		} else if v, err := c.value(r.hash, r.key, c.loader, &r.found); err == nil {
			values[r.key] = v
		}
	}
	for i, key := range read.keys {
		if r := replaced[key]; r != nil {
			read.got[i] = r.found
		}
	}
}

// refreshWithoutWait refreshes a value if it is due, and if that is possible in the background.
func (c *Cache[V]) refreshWithoutWait(ctx context.Context, hash uint64, key string, f *found) {
	if c.loader == nil || !c.isStale(f) {
		return
	}
	list := c.claimRefresh(nil, hash, key, f.Version)
	if !c.refreshInBackground(ctx, c.loader, list) {
		c.refreshes.release(list)
	}
}

// refreshInBackground starts refreshes. If their loader must not outlive the call, it does nothing and returns false.
func (c *Cache[V]) refreshInBackground(ctx context.Context, l *loader, list []*load) bool {
	if len(list) == 0 {
		return true
	}
	if l.holdsRequest {
		return false
	}
	by := &caller{loader: l, n: c.n}
	values, ok := by.keep(ctx)
	if !ok {
		return false
	}
	by.values = values
	for batch := range slices.Chunk(list, l.batchSize) {
		c.n.tasks.Go(func(ending context.Context) { // ends with the loader, or with the node
			select {
			case c.refreshes.running <- struct{}{}:
				c.runRefreshes(values, by, batch)
			case <-ending.Done():
			}
		})
	}
	return true
}

// refreshInCall carries out refreshes. It skips those that would have to wait for the refreshes of other calls.
// It starts none after LoadTimeout, because ctx may have no deadline.
func (c *Cache[V]) refreshInCall(ctx context.Context, l *loader, list []*load) {
	begun := c.n.clock.Uptime()
	var g errgroup.Group // its goroutines end with ctx, or with their loaders
	g.SetLimit(cap(c.refreshes.running))
	for batch := range slices.Chunk(list, l.batchSize) {
		g.Go(func() error {
			late := c.n.clock.Uptime()-begun >= l.timeout
			if late || ctx.Err() != nil || !c.refreshes.tryRun() {
				c.refreshes.release(batch)
				return nil
			}
			by := &caller{loader: l, n: c.n}
			by.bind(ctx)
			defer by.leave()
			c.runRefreshes(ctx, by, batch)
			return nil
		})
	}
	_ = g.Wait() // the errors are in the list
}

// runRefreshes runs the loader once, for the values whose turn this node gets. A later read of another value asks again.
// It then gives back its place in running.
func (c *Cache[V]) runRefreshes(ctx context.Context, by *caller, batch []*load) {
	defer func() { <-c.refreshes.running }()
	asking, cancel := requestctx.WithTimeout(ctx, patienceOf(ctx))
	c.n.askForTurns(asking, batch)
	cancel()
	c.n.runBatch(ctx, by, batch, func(_ int, r *load) {
		givenUp := errors.Is(ctx.Err(), context.Canceled) || c.n.shut.Load()
		failed := r.turn != nil && !r.replaces() && !givenUp
		c.refreshes.finish(r, failed)
	})
}
