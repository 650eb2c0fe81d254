package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/tasks"
)

// When no node has a value, the key's owner gives one reader the turn to load it. That one runs
// the loader in its own process and hands the result to the owner, which answers the others.
//
// A reader that does not hear from the owner runs its loader without a turn. Then the result is
// not stored. It does the same if another reader has loaded a value that the cache cannot take.

const (
	// A reader waits for the owner for patience, or for one partOfTime-th of its own time if that is
	// shorter.
	patience   = 250 * time.Millisecond
	partOfTime = 4
	// stillLoadingEvery is how often a loader says that it still runs.
	stillLoadingEvery = 250 * time.Millisecond
	// maxHung is for how many runs of hung loaders a reader waits before it gives up.
	maxHung = 2
)

// These errors end a turn without a value for the readers that wait. The owner passes on only the
// text, so the texts are part of the protocol.
var (
	errHung  = fmt.Errorf("cluster: the loader has not returned within LoadTimeout: %w", context.DeadlineExceeded)
	errUnfit = errors.New("cluster: the loader has returned a value that the cache cannot take")
)

// endedWith reports whether err says that another reader's turn has ended with that error.
func (t *ErrorTypes) endedWith(err, reason error) bool {
	text, ok := t.AsLoad(err)
	return ok && text == reason.Error()
}

// turn is a run of a loader for a key. Its number is from the owner. Without one, the result is not
// stored.
type turn struct {
	op
	owner  *members.Holder
	number uint64
	done   chan struct{} // closed when found and err are set
	found  found
	err    error
	waited atomic.Bool // a read waits for it, or did
	ending atomic.Bool // it has its result, or was abandoned
}

// wait returns the result, if it comes before ctx ends.
func (t *turn) wait(ctx context.Context, n *Node) (found, error) {
	shared := t.waited.Swap(true)
	if shared {
		t.namespace.Counts.LoadsShared.Add(1)
	}
	select {
	case <-t.done:
	case <-ctx.Done():
	case <-n.tasks.Context().Done():
	}
	if !t.over() {
		return found{}, n.ended(ctx)
	}
	if shared && errors.Is(t.err, errHung) {
		return found{}, n.cfg.Errors.NewLoad(errHung.Error())
	}
	return t.found, t.err
}

func (t *turn) over() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// load returns the value of a key. If there is none, or only the one that o wants to replace, it
// loads the value, or waits for another reader that does.
//
// If the loader of another reader hangs, it starts over, but not for ever. It goes by the time,
// because a reader that waits in Turns for another request does not hear how a run has ended.
func (n *Node) load(ctx context.Context, o *op, l *loader) (found, error) {
	begun, hung := n.clock.Uptime(), o.namespace.Hung.Load()
	givesUp := func() bool {
		return o.namespace.Hung.Load() != hung && (n.clock.Uptime()-begun)/maxHung-returnWithin >= l.timeout
	}
	for {
		f, err := n.loadOnce(ctx, o, l, givesUp)
		returned := f.source == sourceLoaded // by a loader, which may pass on the error of another cache
		if returned || !n.cfg.Errors.endedWith(err, errHung) || givesUp() {
			return f, err
		}
	}
}

// loadOnce is load until one run of a loader has ended.
func (n *Node) loadOnce(ctx context.Context, o *op, l *loader, givesUp func() bool) (found, error) {
	if ctx.Err() != nil { // it may have waited too long for its turn
		return found{}, n.ended(ctx)
	}
	f, err := n.askTurn(ctx, *o, l)
	for wait := firstRetry; ; wait = min(2*wait, lastRetry) {
		switch {
		case ctx.Err() != nil || n.tasks.Context().Err() != nil:
			return found{}, n.ended(ctx)
		case f.turn != nil:
			return f.turn.wait(ctx, n)
		case !f.loading:
			if f.source == sourceLoaded { // on another node
				o.namespace.Counts.LoadsShared.Add(1)
			}
			return f, err
		case givesUp():
			return found{}, n.cfg.Errors.NewLoad(errHung.Error())
		case o.want.Over != 0: // the owner answers at once
			tasks.Sleep(ctx, wait)
		}
		waiting := *o
		waiting.want.Wait = true
		f, err = tasks.Share(ctx, &o.namespace.Turns, o.key, func(ctx context.Context) (found, error) { return n.askTurn(ctx, waiting, l) })
	}
}

// ended returns the error of a call whose context, or node, has ended.
func (n *Node) ended(ctx context.Context) error {
	if n.tasks.Context().Err() != nil {
		return ErrClosed
	}
	return fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
}

// askTurn asks the owner for the value or the turn. If the owner is silent, or cannot pass on
// the value, it loads without a turn.
func (n *Node) askTurn(ctx context.Context, o op, l *loader) (found, error) {
	f, err := n.askOwner(ctx, &o, l)
	if n.cfg.Errors.endedWith(err, errHung) {
		o.namespace.Hung.Add(1)
	}
	alone := errors.Is(err, ErrUnavailable) || n.cfg.Errors.endedWith(err, errUnfit)
	if !alone || ctx.Err() != nil || n.tasks.Context().Err() != nil {
		return f, err
	}
	return tasks.Share(ctx, &o.namespace.Alone, o.key, func(ctx context.Context) (found, error) {
		t := &turn{op: o, done: make(chan struct{})}
		n.startLoading(ctx, l, t)
		<-t.done
		return found{turn: t}, nil
	})
}

// askOwner asks the owner, and starts the loader if this node has the turn.
func (n *Node) askOwner(ctx context.Context, o *op, l *loader) (f found, err error) {
	timeout := patience
	if end, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(end)/partOfTime)
	}
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err = n.read(asking, o, &f); f.turn != nil {
		n.startLoading(ctx, l, f.turn)
	}
	return f, err
}
