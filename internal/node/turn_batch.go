package node

import (
	"context"
	"errors"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/requestctx"
)

// A GetMany, a refresh and a completion each load several keys, which share one run of Options.LoadMany.

// load is one key of such a batch. Its key is a copy.
type load struct {
	calls.Op
	turn   *turn       // nil: this node has not got it
	singly bool        // without a turn, it goes on like a single read with a loader
	found  calls.Found // the owner's answer, and then the result
	err    error
}

// askForTurns asks the owners for the values or the turns of some loads. After an error a load has neither.
func (n *Node) askForTurns(ctx context.Context, batch []*load) {
	gate.Each(len(batch), func(i int) {
		x := batch[i]
		x.found = calls.Found{}
		if o := x.Op; ctx.Err() == nil {
			_ = n.calls.Read(ctx, &o, &x.found)
		}
		x.turn = grantedTurn(x.Op, &x.found)
	})
}

// runBatch runs the loader once for all loads that have a turn. It starts that before it waits for other readers, so two
// calls never wait for each other. It calls done for each load in order, when that has its result.
func (n *Node) runBatch(ctx context.Context, by *caller, batch []*load, done func(i int, x *load)) {
	var turns []*turn
	var single []*load
	for _, x := range batch {
		if x.turn != nil {
			turns = append(turns, x.turn)
		} else if x.singly {
			single = append(single, x)
		}
	}
	if len(turns) > 0 {
		by.detach(ctx)
		n.startTurns(by, turns...)
	}
	gate.Each(len(single), func(i int) {
		x := single[i]
		x.err = n.sharedFailure(x.Namespace, x.found.Awaited)
		if x.err == nil {
			x.found, x.err = n.load(ctx, &x.Op, by.loader)
		}
	})
	for i, x := range batch {
		if x.turn != nil {
			x.found, x.err = x.turn.wait(ctx, n)
		}
		done(i, x)
	}
}

// loadMissing loads the keys of a GetMany that have no value. The owners have said which of them this node is to load.
func (n *Node) loadMissing(ctx context.Context, r *calls.ManyRead, missing []int, l *loader) {
	var batch []*load
	var indexes []int
	for _, i := range missing {
		f := &r.Got[i]
		ownerSilent := ctx.Err() == nil && errors.Is(r.Errs[i], failure.ErrUnavailable)
		if !ownerSilent && f.Grant == nil && !f.Loading {
			continue
		}
		x := &load{Op: r.Op(i), singly: true, found: *f}
		x.turn = grantedTurn(x.Op, f)
		if ownerSilent {
			x.turn = newTurn(x.Op)
		}
		batch, indexes = append(batch, x), append(indexes, i)
	}
	n.runFor(ctx, r, indexes, batch, l)
}

// reload loads those keys of a GetMany again whose values the caller cannot use.
func (n *Node) reload(ctx context.Context, r *calls.ManyRead, unusable []int, l *loader) {
	batch := make([]*load, len(unusable))
	for j, i := range unusable {
		batch[j] = &load{Op: r.Op(i), singly: true}
		batch[j].Want.Over = r.Got[i].Version
	}
	asking, cancel := requestctx.WithTimeout(ctx, patience)
	defer cancel()
	n.askForTurns(asking, batch)
	n.runFor(ctx, r, unusable, batch, l)
}

// runFor is runBatch for the keys of a GetMany at these indexes.
func (n *Node) runFor(ctx context.Context, r *calls.ManyRead, indexes []int, batch []*load, l *loader) {
	by := &caller{loader: l, n: n}
	defer by.leave()
	n.runBatch(ctx, by, batch, func(j int, x *load) { r.Got[indexes[j]], r.Errs[indexes[j]] = x.found, x.err })
}

// loadUnstored runs a loader without asking the owner, so its result is not stored. The key of o must be a copy.
func (n *Node) loadUnstored(ctx context.Context, o *calls.Op, l *loader) (calls.Found, error) {
	by := &caller{loader: l, n: n}
	defer by.leave()
	by.detach(ctx)
	t := newTurn(*o)
	n.startTurns(by, t)
	return t.wait(ctx, n)
}
