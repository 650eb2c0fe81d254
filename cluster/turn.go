package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/cluster/internal/slots"
	"github.com/peercache/peercache/cluster/internal/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// When no node has a value, the key's owner gives one reader the turn to load it. That one runs
// the loader in its own process and hands the result to the owner, which answers the others.
//
// A reader that does not hear from the owner runs its loader without a turn. Then the result is
// not stored.

const (
	// A reader waits for the owner for patience, or for one partOfTime-th of its own time if that is
	// shorter.
	patience   = 250 * time.Millisecond
	partOfTime = 4
	// stillLoadingEvery is how often a loader says that it still runs.
	stillLoadingEvery = 250 * time.Millisecond
)

// turn is a run of a loader for a key. Its number is from the owner. Without one, the result is not
// stored.
type turn struct {
	op
	owner  *members.Holder
	number uint64
	tags   []uint64
	done   chan struct{} // closed when found and err are set
	found  found
	err    error
	waited atomic.Bool // a read waits for it, or did
}

// wait returns the result, if it comes before ctx ends.
func (t *turn) wait(ctx context.Context, n *Node) (found, error) {
	if t.waited.Swap(true) {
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
func (n *Node) load(ctx context.Context, o *op, l *loader) (found, error) {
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

// askTurn asks the owner for the value or the turn. If the owner is silent, it loads without a turn.
func (n *Node) askTurn(ctx context.Context, o op, l *loader) (found, error) {
	f, err := n.askOwner(ctx, &o, l)
	if !errors.Is(err, ErrUnavailable) || ctx.Err() != nil || n.tasks.Context().Err() != nil {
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

// startLoading runs a loader for some turns of one cache. It sees the values of ctx, and goes on
// when that ends.
func (n *Node) startLoading(ctx context.Context, l *loader, turns ...*turn) {
	err := n.spawnOneOf(l.running, func(ending context.Context) { // ends with the loader, which has a deadline
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		defer context.AfterFunc(ending, cancel)()
		n.loadTurns(ctx, l, turns)
	})
	if err != nil {
		for _, t := range turns {
			t.err = err
			close(t.done)
		}
	}
}

// loadTurns runs the loader, and gives its results to the callers here and to the owners.
func (n *Node) loadTurns(ctx context.Context, l *loader, turns []*turn) {
	ns := turns[0].namespace
	ns.Counts.Loads.Add(uint64(len(turns)))
	ctx, end := n.observe(ctx, StepLoad, "load", ns.Name)
	running, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	n.tasks.Go(func(context.Context) { n.keepTurns(turns, ended) })
	errs := make([]error, len(turns))
	l.load(running, turns, func(i int) {
		t := turns[i]
		if t.err == nil {
			t.err = n.checkValue(len(t.found.Value))
		}
		if errs[i] = t.err; t.err != nil && !errors.Is(t.err, ErrNotFound) {
			ns.Counts.LoadFailures.Add(1)
		}
		t.found.source = sourceLoaded
		if t.number != 0 {
			n.endTurn(ctx, t, l)
		}
		close(t.done)
	})
	end.with(firstFailure(errs))
}

// keepTurns tells the owners that the loader still runs, until it has ended.
func (n *Node) keepTurns(turns []*turn, ended <-chan struct{}) {
	tick := time.NewTicker(stillLoadingEvery)
	defer tick.Stop()
	for {
		select {
		case <-ended:
			return
		case <-tick.C:
		}
		for _, t := range turns {
			if t.number == 0 || t.over() {
				continue
			}
			m := protocol.Message{Kind: protocol.StillLoading, Slot: ring.SlotOf(t.hash), Nonce: t.number, Ref: t.ref()}
			if t.owner.Peer == nil {
				n.slots.Handle(n.id, []protocol.Message{m}, n.server.Act)
			} else {
				n.peers.Send([]protocol.Envelope{{To: t.owner.ID, Message: m}})
			}
		}
	}
}

// endTurn hands a result to the key's owner. If the owner does not answer, the result is not
// stored.
func (n *Node) endTurn(ctx context.Context, t *turn, l *loader) {
	now := n.clock.Uptime()
	r := protocol.Loaded{
		From: n.id, Ref: t.ref(), Turn: t.number,
		Value: t.found.Value, TTL: l.lifetime(), Tags: t.tags, Err: t.err, Deadline: now + patience,
	}
	if errors.Is(t.err, ErrNotFound) {
		r.Missing, r.Recall, r.Err = true, l.recall, nil
	}
	var a protocol.Answer
	var err error
	if t.owner.Peer == nil {
		start := func(c slots.Caller) protocol.Call { return n.slots.Loaded(c, r, now) }
		err = n.callHere(ctx, &a, patience, start, func(c protocol.Call) bool { return n.slots.GiveUp(ring.SlotOf(t.hash), c) })
	} else {
		err = n.ask(ctx, t.owner.Peer, codec.KindLoaded, codec.AppendLoaded(nil, t.namespace.Name, t.key, &r), &a, patience)
	}
	if err == nil && a.Status == protocol.Written {
		t.found.Version = a.Version
		n.clock.Observe(a.Version)
	}
}
