package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/requestctx"
)

// A completion loads a value again that lacks a field of its type (typedcache/incomplete.go).

const (
	// A node serves the stored value for these times after its loader has failed, or has found nothing.
	pauseAfterFailure = 5 * time.Second
	pauseAfterMiss    = time.Minute
	// maxCompletionBytes is about the memory that the completions of one cache may take.
	maxCompletionBytes = 8 << 20
)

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
	tagged bool // the cache has Options.Tags

	mu    sync.Mutex // guards the fields below
	byKey map[string]*completion
	bytes int // added since byKey was empty
}

// join returns the completion of a version. If that is new, the caller must pass it to runCompletions.
func (cs *completions) join(o *calls.Op, private bool, now time.Duration) (_ *completion, isNew bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if old := cs.byKey[o.Key]; old != nil && old.Want.Over == o.Want.Over && now < old.until {
		return old, false
	}
	if cs.byKey == nil {
		cs.byKey = make(map[string]*completion)
	}
	next := &completion{load: load{Op: *o}, private: private, done: make(chan struct{}), until: now + gate.MaxTTL}
	cs.byKey[next.Key] = next
	return next, true
}

// finish ends a completion, and keeps its result for some time. When there is no room, it forgets all results.
func (cs *completions) finish(x *completion, now, keep time.Duration) {
	const overhead, decodedFactor = 512, 4
	cs.mu.Lock()
	defer cs.mu.Unlock()
	close(x.done)
	x.until = now + keep
	if keep > 0 {
		cs.bytes += overhead + len(x.Key) + decodedFactor*len(x.found.Value)
	} else if cs.byKey[x.Key] == x {
		delete(cs.byKey, x.Key)
	}
	if cs.bytes > maxCompletionBytes {
		cs.byKey, cs.bytes = nil, 0
	}
}

// runCompletions runs the loader once, for the values that no other node has replaced meanwhile.
func (n *Node) runCompletions(ctx context.Context, cs *completions, l *loader, list []*completion) {
	if len(list) == 0 {
		return
	}
	n.askToComplete(ctx, list)
	batch := make([]*load, len(list))
	for i, x := range list {
		if x.turn == nil && x.found.Version == 0 { // also after an error
			x.turn = newTurn(x.Op)
		}
		if x.turn != nil {
			x.turn.completes = true
		}
		batch[i] = &x.load
	}
	by := &caller{loader: l, n: n}
	defer by.leave()
	n.runBatch(ctx, by, batch, func(i int, _ *load) {
		x := list[i]
		x.turn = nil // only its result is kept
		var keep time.Duration
		switch {
		case x.err != nil && errors.Is(ctx.Err(), context.Canceled):
			x.err = errCallerLeft
		case failure.IsMiss(x.err):
			keep = pauseAfterMiss
		case x.err != nil:
			keep = pauseAfterFailure
		case x.private && !cs.tagged: // the result may have a tag whose invalidation spares the stored value
			keep = gate.MaxTTL
		}
		if x.found.Expires != 0 {
			keep = min(keep, x.found.Expires-n.clock.Uptime())
		}
		cs.finish(x, n.clock.Uptime(), keep)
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
	tasks.Retry(ctx, gate.FirstRetry, gate.LastRetry, func() bool {
		n.askForTurns(ctx, batch)
		batch = slices.DeleteFunc(batch, func(x *load) bool { return !x.found.Loading })
		return len(batch) == 0
	})
}
