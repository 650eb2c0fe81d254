package node

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// unfitBasis marks a loaded value that the cache cannot take. No owner accepts a write that depends on it.
var unfitBasis = protocol.Basis{Taken: math.MaxUint64}

// startTurns runs a loader for some turns of one cache, whose keys must be copies. The caller is detached.
func (n *Node) startTurns(by *caller, turns ...*turn) {
	if by.marks != nil {
		n.startUnlessMarked(by, turns)
		return
	}
	n.runTurns(by, turns)
}

// runTurns starts the loader.
func (n *Node) runTurns(by *caller, turns []*turn) {
	err := n.callbacks.SpawnOneOf(by.running, &turns[0].Namespace.Abandoned, func(ending context.Context, r *callback.Run) {
		by.noteRun(r)
		ctx, cancel := context.WithCancel(by.values)
		defer cancel()
		defer context.AfterFunc(ending, cancel)()
		n.loadTurns(ctx, by, turns, r)
	})
	if err != nil {
		failTurns(turns, err)
	}
}

// failTurns ends turns whose loader has not begun.
func failTurns(turns []*turn, err error) {
	for _, t := range turns {
		t.err = err
		close(t.done)
	}
}

// loadTurns runs the loader, and gives its results to the callers here and to the owners. If the
// loader is overdue, its turns end without it.
func (n *Node) loadTurns(ctx context.Context, by *caller, turns []*turn, r *callback.Run) {
	ns, l := turns[0].Namespace, by.loader
	ns.Counts.Loads.Add(uint64(len(turns)))
	ctx, end := n.callbacks.Observe(ctx, callback.StepLoad, "load", ns.Name)
	running, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	type result struct {
		*turn
		loaded
	}
	results := make(chan result, len(turns)) // so that a slow owner does not hold up the loader
	done := func(i int, r loaded) {
		if by.hasLeft() {
			r = loaded{err: errCallerLeft}
		}
		if !turns[i].ending.Swap(true) { // the first result counts
			results <- result{turns[i], r}
		}
	}
	failAll := func(err error) {
		for i := range turns {
			done(i, loaded{err: err})
		}
	}
	defer context.AfterFunc(by.values, func() { failAll(errCallerLeft) })()
	r.Start(l.timeout, func() { l.load(running, turns, done) })
	var keeping sync.WaitGroup
	settled := make(chan struct{})
	keeping.Go(func() { // ends when all turns have ended
		if !n.keepTurns(turns, r.Returned, r.Overdue.C) && slices.ContainsFunc(turns, func(t *turn) bool { return !t.ending.Load() }) {
			n.log.Warn("cluster: a loader ignores the end of its context, and is abandoned", "cache", ns.Name, "LoadTimeout", l.timeout)
			ns.Hung.Add(1)
			failAll(errHung)
		}
		n.keepTurns(turns, settled, nil)
	})
	errs := make([]error, len(turns))
	gate.Each(len(turns), func(i int) {
		next := <-results
		n.settle(context.WithoutCancel(ctx), next.turn, l, &next.loaded)
		errs[i] = next.turn.err
	})
	close(settled)
	keeping.Wait()
	end.With(failure.FirstFailure(errs))
}

// keepTurns tells the owners that the turns go on, until one of the channels is ready. It reports
// whether that was ended.
func (n *Node) keepTurns(turns []*turn, ended <-chan struct{}, overdue <-chan time.Time) bool {
	tick := time.NewTicker(stillLoadingEvery)
	defer tick.Stop()
	for {
		select {
		case <-ended:
			return true
		case <-overdue:
			return false
		case <-tick.C:
		}
		for _, t := range turns {
			if t.Number == 0 || t.over() {
				continue
			}
			m := protocol.Message{Kind: protocol.StillLoading, Slot: ring.SlotOf(t.Hash), Nonce: t.Number, Ref: t.Ref()}
			if t.Owner.Peer == nil {
				n.slots.Handle(n.id, []protocol.Message{m}, n.server.Act)
			} else {
				n.peers.Send([]protocol.Envelope{{To: t.Owner.ID, Message: m}})
			}
		}
	}
}

// settle ends a turn with its result.
func (n *Node) settle(ctx context.Context, t *turn, l *loader, r *loaded) {
	defer close(t.done)
	t.found, t.err = r.Found, r.err
	t.found.Source = calls.SourceLoaded
	ns := t.Namespace
	result := protocol.Loaded{TTL: calls.LeftUntil(r.Expires, n.clock.Uptime())}
	result.Ended = result.TTL == protocol.AtOnce
	switch {
	case failure.IsMiss(r.err) && t.completes:
		result.Err = errUnfit // the stored value stays
	case failure.IsMiss(r.err):
		result.Missing, result.Recall = true, l.recall
	case errors.Is(r.err, errCallerLeft):
		result.Err = errHung // makes the readers of every version start over
	case r.err != nil:
		ns.Counts.LoadFailures.Add(1)
		result.Err = r.err
	case r.unfit != nil:
		ns.Counts.NotStored.Add(1)
		n.log.Warn("cluster: a loaded value goes to its callers, but is not stored", "cache", ns.Name, "err", r.unfit)
		t.found.Basis, result.Err = unfitBasis, errUnfit
		n.expireOlder(ctx, t)
	case r.lacksTags:
		result.Err = errUnfit // the stored value stays
	default:
		result.Value, result.Tags = r.Value, r.tags
	}
	if t.Number != 0 {
		n.noteFailure(t)
		n.endTurn(ctx, t, result)
	}
	if result.Ended { // the key has no value
		t.found.Basis, t.found.Version = unfitBasis, 0
	}
}

// noteFailure keeps the error of a loader for this node's other readers, before the owner wakes them.
func (n *Node) noteFailure(t *turn) {
	err := t.err
	if err == nil || errors.Is(err, errHung) || errors.Is(err, errCallerLeft) {
		return
	}
	if !failure.IsMiss(err) {
		err = n.cfg.Errors.WrapLoad(err)
	}
	n.failedTurns.add(calls.TurnID{Owner: t.Owner.ID, Hash: t.Hash, Number: t.Number}, err)
}

// expireOlder ends the value that a turn was to replace, if it is still there. A deletion would make
// Options.KeepDeleted refuse later writes. If this fails, the next refresh does it again.
func (n *Node) expireOlder(ctx context.Context, t *turn) {
	if t.Want.Over == 0 || t.Number == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	touch := calls.Op{Kind: codec.KindTouch, Namespace: t.Namespace, Key: t.Key, Hash: t.Hash}
	_, _ = n.calls.SendToOwner(ctx, &touch, &protocol.WriteCall{TTL: 1, If: protocol.UnchangedSince(protocol.Basis{Entry: t.Want.Over})}, new(protocol.Answer))
}

// endTurn hands a result to the key's owner. If the owner does not answer, the result is not
// stored.
func (n *Node) endTurn(ctx context.Context, t *turn, r protocol.Loaded) {
	now := n.clock.Uptime()
	r.From, r.Ref, r.Turn, r.Deadline = n.id, t.Ref(), t.Number, now+patience
	var a protocol.Answer
	var err error
	if t.Owner.Peer == nil {
		start := func(c slots.Caller) protocol.Call { return n.slots.Loaded(c, r, now) }
		err = n.calls.CallHere(ctx, &a, patience, start, func(c protocol.Call) bool { return n.slots.GiveUp(ring.SlotOf(t.Hash), c) })
	} else {
		var reply []byte
		reply, err = t.Owner.Peer.CallWithValue(ctx, codec.KindLoaded, codec.AppendLoaded(nil, t.Namespace.Name, t.Key, &r), patience)
		if err == nil {
			err = n.calls.DecodeAnswer(reply, &a, t.Owner.ID)
		}
	}
	if err == nil && a.Status == protocol.Written {
		t.found.Version = a.Version
		n.clock.Observe(a.Version)
	}
}
