package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/requestctx"
)

// A value that is older than Options.Fresh is loaded again while it is still served. The key's owner gives
// one node at a time the turn for that. The values of one call share a run of LoadMany. Those of different
// calls never do, because each call has its own context.

// replaces reports whether the loader of a refresh has returned a new value, or has found that there is none.
func (r *load) replaces() bool { return r.turn != nil && (r.err == nil || failure.IsMiss(r.err)) }

// isStale reports whether a value is due for a refresh. p may be nil.
func (p *refreshes) isStale(f *calls.Found) bool {
	return p != nil && p.isOlder(f, spread(p.fresh, f.Version))
}

// isOlder reports whether a value has that age, and was not just loaded for the caller.
func (p *refreshes) isOlder(f *calls.Found, age time.Duration) bool {
	return f.Version != 0 && p.n.clock.Age(f.Version) > age && f.Source != calls.SourceLoaded
}

// spread shortens a time by up to a tenth, by the entry's version. So values that came together
// are not refreshed together, unless they are read together.
func spread(d time.Duration, version uint64) time.Duration {
	return d - d/10*time.Duration(ring.Mix(version)%64)/64
}

// claimRefresh appends the refresh of a value, unless this node has one or pauses after the last.
func (p *refreshes) claimRefresh(list []*load, ns *registry.Namespace, hash uint64, key string, version uint64) []*load {
	if !p.claim(hash) {
		return list
	}
	o := calls.Reading(ns, hash, strings.Clone(key), codec.Want{Load: true, Over: version, Due: true})
	return append(list, &load{Op: *o})
}

// refreshInBackground starts refreshes. If their loader must not outlive the call, it does nothing and returns false.
func (p *refreshes) refreshInBackground(ctx context.Context, l *loader, list []*load) bool {
	if len(list) == 0 {
		return true
	}
	if l.holdsRequest {
		return false
	}
	by := &caller{loader: l, n: p.n}
	values, ok := by.keep(ctx)
	if !ok {
		return false
	}
	by.values = values
	for batch := range slices.Chunk(list, l.batchSize) {
		p.n.tasks.Go(func(ending context.Context) { // ends with the loader, or with the node
			select {
			case p.running <- struct{}{}:
				p.runRefreshes(values, by, batch)
			case <-ending.Done():
			}
		})
	}
	return true
}

// refreshInCall carries out refreshes. It skips those that would have to wait for the refreshes of other calls.
// It starts none after LoadTimeout, because ctx may have no deadline.
func (p *refreshes) refreshInCall(ctx context.Context, l *loader, list []*load) {
	begun := p.n.clock.Uptime()
	var g errgroup.Group // its goroutines end with ctx, or with their loaders
	g.SetLimit(cap(p.running))
	for batch := range slices.Chunk(list, l.batchSize) {
		g.Go(func() error {
			late := p.n.clock.Uptime()-begun >= l.timeout
			if late || ctx.Err() != nil || !p.tryRun() {
				p.release(batch)
				return nil
			}
			by := &caller{loader: l, n: p.n}
			by.bind(ctx)
			defer by.leave()
			p.runRefreshes(ctx, by, batch)
			return nil
		})
	}
	_ = g.Wait() // the errors are in the list
}

// runRefreshes runs the loader once, for the values whose turn this node gets. A later read of another value asks again.
// It then gives back its place in running.
func (p *refreshes) runRefreshes(ctx context.Context, by *caller, batch []*load) {
	defer func() { <-p.running }()
	asking, cancel := requestctx.WithTimeout(ctx, patienceOf(ctx))
	p.n.askForTurns(asking, batch)
	cancel()
	p.n.runBatch(ctx, by, batch, func(_ int, r *load) {
		givenUp := errors.Is(ctx.Err(), context.Canceled) || p.n.Gate.Shut.Load()
		failed := r.turn != nil && !r.replaces() && !givenUp
		p.finish(r, failed)
	})
}
