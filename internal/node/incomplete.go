package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/jsonvalue"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/requestctx"
)

// A value is incomplete if it lacks a field that its type always writes, as after a deploy that adds one. If a
// loader has stored it, a caller with a loader completes it: it loads the value again, in a turn that depends on
// the stored version. Any other value may be newer than the database, and stays.
//
// Two versions of a type may each lack a field of the other. So the result of a completion is not replaced
// by another one for some time. A node that finds it incomplete loads without a turn, and keeps the result to itself.

const (
	// keepCompleted is how long the result of a completion is not replaced. It is meant to outlast a deploy.
	keepCompleted = 10 * time.Minute
	// A node serves the stored value for these times after its loader has failed, or has found nothing.
	pauseAfterFailure = 5 * time.Second
	pauseAfterMiss    = time.Minute
	// maxCompletionRounds is how often one call tries, while other writers store incomplete values.
	maxCompletionRounds = 3
	// maxCompletionBytes is about the memory that the completions of one cache may take.
	maxCompletionBytes = 8 << 20
)

// incomplete is the decoded form of such a value. It is no V, so a hit does not return it unchecked.
type incomplete[V any] struct {
	value  V
	origin jsonvalue.Origin
}

// markLoaded notes in an encoded value that a loader has made it, if there is room for that.
func (c *Cache[V]) markLoaded(t *turn, value []byte) []byte {
	j, ok := c.codec.(jsonCodec[V])
	switch {
	case !ok || c.n.checkValue(len(value)+jsonvalue.MarkSize) != nil:
		return value
	case t.completes:
		return j.typ().Mark(value, jsonvalue.Reloaded)
	}
	return j.typ().Mark(value, jsonvalue.Loaded)
}

// completion is this node's attempt to complete one version of a value. All its callers share it.
// The first caller owns the fields until it closes done.
type completion struct {
	load
	private bool // it must not replace the stored value
	done    chan struct{}
	until   time.Duration // when later callers stop using the result; guarded by completions.mu
}

// completions has those that run, and those whose result still counts. The zero value is ready for use.
type completions struct {
	mu    sync.Mutex // guards the fields below
	byKey map[string]*completion
	bytes int // added since byKey was empty
}

// join returns the completion of a version. If that is next, the caller must run and finish it.
func (cs *completions) join(next *completion, now time.Duration) *completion {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if old := cs.byKey[next.key]; old != nil && old.want.Over == next.want.Over && now < old.until {
		return old
	}
	if cs.byKey == nil {
		cs.byKey = make(map[string]*completion)
	}
	next.until = now + maxTTL
	cs.byKey[next.key] = next
	return next
}

// finish ends a completion, and keeps its result for some time. When there is no room, it forgets all results.
func (cs *completions) finish(x *completion, now, keep time.Duration) {
	const overhead, decodedFactor = 512, 4
	cs.mu.Lock()
	defer cs.mu.Unlock()
	close(x.done)
	x.until = now + keep
	if keep > 0 {
		cs.bytes += overhead + len(x.key) + decodedFactor*len(x.found.Value)
	} else if cs.byKey[x.key] == x {
		delete(cs.byKey, x.key)
	}
	if cs.bytes > maxCompletionBytes {
		cs.byKey, cs.bytes = nil, 0
	}
}

// lacking is an incomplete value that a call has found.
type lacking[V any] struct {
	hash  uint64
	key   string
	found found
	value V
}

// needsCompletion reports whether a value that was decoded is incomplete, and a loader's.
func (f *found) needsCompletion() bool { return f.incompleteFrom != jsonvalue.Unknown }

// completeOne returns the completed value and changes *f, or else returns stored.
func (c *Cache[V]) completeOne(ctx context.Context, hash uint64, key string, l *loader, f *found, stored V) V {
	v := &lacking[V]{hash, key, *f, stored}
	c.complete(ctx, l, []*lacking[V]{v})
	*f = v.found
	return v.value
}

// completeMany completes the values of a GetMany.
func (c *Cache[V]) completeMany(ctx context.Context, r *manyRead, values map[string]V) {
	var list []*lacking[V]
	var indexes []int
	for i, key := range r.keys {
		if r.errs[i] == nil && r.got[i].needsCompletion() {
			list = append(list, &lacking[V]{r.hashes[i], key, r.got[i], values[key]})
			indexes = append(indexes, i)
		}
	}
	c.complete(ctx, c.loader, list)
	for j, v := range list {
		r.got[indexes[j]], values[v.key] = v.found, v.value
	}
}

// complete replaces those values in the list that it can load. They share a run of Options.LoadMany.
func (c *Cache[V]) complete(ctx context.Context, l *loader, list []*lacking[V]) {
	for round := 0; len(list) > 0 && round < maxCompletionRounds && ctx.Err() == nil; round++ {
		ns, err := c.register()
		if err != nil {
			return
		}
		var joined, own []*completion
		for _, v := range list {
			next := &completion{
				load:    load{op: *reading(ns, v.hash, strings.Clone(v.key), codec.Want{Load: true, Over: v.found.Version})},
				private: v.found.incompleteFrom == jsonvalue.Reloaded && c.n.clock.Age(v.found.Version) < keepCompleted,
				done:    make(chan struct{}),
			}
			x := c.completions.join(next, c.n.clock.Uptime())
			joined = append(joined, x)
			if x == next {
				own = append(own, x)
			}
		}
		c.runCompletions(ctx, l, own)
		var left []*lacking[V]
		for i, v := range list {
			if again := c.takeCompletion(ctx, l, joined[i], v); again {
				left = append(left, v)
			}
		}
		list = left
	}
}

// takeCompletion waits for a completion, and gives v its result. It reports whether to try again.
func (c *Cache[V]) takeCompletion(ctx context.Context, l *loader, x *completion, v *lacking[V]) (again bool) {
	select {
	case <-x.done:
	case <-ctx.Done():
		return false
	}
	if x.err != nil {
		return errors.Is(x.err, errCallerLeft)
	}
	f := x.found
	value, err := c.value(v.hash, v.key, l, &f)
	if err != nil {
		return false
	}
	if f.Version == 0 { // it was not stored, so a write must depend on the stored value
		encoded, marked := f.Value, f.basis == markedBasis
		f = v.found
		if marked {
			f.basis = markedBasis
		}
		f.Value, f.Decoded, f.incompleteFrom = encoded, nil, jsonvalue.Unknown
	}
	v.found, v.value = f, value
	return f.needsCompletion()
}

// runCompletions runs the loader once, for the values that no other node has replaced meanwhile.
func (c *Cache[V]) runCompletions(ctx context.Context, l *loader, list []*completion) {
	if len(list) == 0 {
		return
	}
	c.n.askToComplete(ctx, list)
	batch := make([]*load, len(list))
	for i, x := range list {
		if x.turn == nil && x.found.Version == 0 { // also after an error
			x.turn = newTurn(x.op)
		}
		if x.turn != nil {
			x.turn.completes = true
		}
		batch[i] = &x.load
	}
	by := &caller{loader: l, n: c.n}
	defer by.leave()
	c.n.runBatch(ctx, by, batch, func(i int, _ *load) {
		x := list[i]
		x.turn = nil // only its result is kept
		var keep time.Duration
		switch {
		case x.err != nil && errors.Is(ctx.Err(), context.Canceled):
			x.err = errCallerLeft
		case isMiss(x.err):
			keep = pauseAfterMiss
		case x.err != nil:
			keep = pauseAfterFailure
		case x.private && c.o.Tags == nil: // the result may have a tag whose invalidation spares the stored value
			keep = maxTTL
		}
		if x.found.Expires != 0 {
			keep = min(keep, x.found.Expires-c.n.clock.Uptime())
		}
		c.completions.finish(x, c.n.clock.Uptime(), keep)
	})
}

// askToComplete asks the owners for the turns. If another node has one, it waits a short time for that node's result.
func (n *Node) askToComplete(ctx context.Context, list []*completion) {
	ctx, cancel := requestctx.WithTimeout(ctx, patienceOf(ctx))
	defer cancel()
	var batch []*load
	for _, x := range list {
		if !x.private {
			batch = append(batch, &x.load)
		}
	}
	tasks.Retry(ctx, firstRetry, lastRetry, func() bool {
		n.askForTurns(ctx, batch)
		batch = slices.DeleteFunc(batch, func(x *load) bool { return !x.found.loading })
		return len(batch) == 0
	})
}
