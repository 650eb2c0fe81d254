package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/requestctx"
	"github.com/peercache/peercache/internal/wire"
)

// A read whose owner is slow also goes to the key's backup (Dean and Barroso, The Tail at Scale, 2013). The
// request to the owner stays open, because a backup may not know the answer.

// hedgeAfter is how long a read waits for an owner that is not known to be slow.
const hedgeAfter = 20 * time.Millisecond

// needsOwner reports whether no other member may answer a read. Only the owner knows an entry's tags, and decides about loads.
func (o *op) needsOwner() bool {
	return o.want.Near == protocol.NoLease || o.want.Over != 0 || o.want.Wait
}

// hedgesAt returns the backup that may answer a read instead of another member that owns its key, or nil.
func (o *op) hedgesAt(t *attempt) *members.Holder {
	if !t.isRemote() || o.needsOwner() {
		return nil
	}
	return t.view.OtherBackup(ring.SlotOf(o.hash))
}

// hedge calls first, which asks an owner. If that takes long or gets no answer, it calls second in another
// goroutine. When one of them has an answer, the other's context ends. Both have returned when hedge does.
// The result says whether second has made up for first. A nil owner is this node, which does not serve the slot yet.
//
// An owner that puts a read off has answered, but a second request that has begun gets the time grace to bring the value.
func hedge(ctx context.Context, owner *peers.Peer, first func(context.Context) (answered bool, grace time.Duration), second func(context.Context) bool) (won bool) {
	h := &hedging{Context: ctx, second: second}
	ctx = h
	if owner == nil || owner.Slow.Load() {
		ctx = h.Slow()
	}
	answered, grace := first(ctx)
	if answered && h.racing == nil {
		return false
	}
	h.Slow()
	defer h.cancel()
	if !answered {
		grace = lastRetry // the backup may hang, and there may be a new owner to ask
	}
	if grace > 0 {
		defer time.AfterFunc(grace, h.cancel).Stop()
	} else {
		h.cancel()
	}
	won = <-h.result && grace > 0
	if owner != nil && (won || answered) {
		owner.Slow.Store(!answered)
	}
	return won
}

// hedging is the context of the request to an owner, and a wire.Impatient. Only the caller's goroutine uses it.
// Most owners answer in time, so all that the second request needs is made in Slow.
type hedging struct {
	context.Context
	second func(context.Context) bool

	racing context.Context // of both requests, once the second has begun
	cancel context.CancelFunc
	result chan bool
}

func (h *hedging) Value(key any) any {
	if key == (wire.ImpatientKey{}) {
		return h
	}
	return h.Context.Value(key)
}

func (*hedging) Patience() time.Duration { return hedgeAfter }

// Slow begins the second request, unless that has begun.
func (h *hedging) Slow() context.Context {
	if h.racing == nil {
		h.racing, h.cancel = requestctx.WithCancel(h.Context)
		h.result = make(chan bool, 1)
		go func() { // ends with its request
			won := h.second(h.racing)
			if won {
				h.cancel() // it reads the caller's context, so it comes first
			}
			h.result <- won
		}()
	}
	return h.racing
}

// readHedged begins and finishes an attempt of a read at its owner, and further ones at the givers and the backup if the
// owner is slow. If one of these wins, it becomes t.owner.
func (n *Node) readHedged(ctx context.Context, o *op, a *protocol.Answer, t *attempt, givers []*members.Holder, backup *members.Holder, when timing) {
	var race struct { // one allocation
		spare       *spareAnswer
		ownerPutOff atomic.Bool
	}
	ns, key, hash, bare := o.namespace, o.key, o.hash, o.want.Bare // the first request may change o
	atOwner := func(ctx context.Context) (bool, time.Duration) {
		n.begin(ctx, o, nil, a, t, when)
		t.request.Flush()
		n.finish(ctx, o, a, t, when.deadline)
		if t.wasPutOff() {
			race.ownerPutOff.Store(true)
			return true, (when.deadline - n.clock.Uptime()) / 2
		}
		return t.err == nil && decides(a), 0
	}
	atOthers := func(ctx context.Context) bool {
		ns.Counts.Hedged.Add(1)
		race.spare = firstAnswer(ctx, givers, backup, func(ctx context.Context, h *members.Holder) *spareAnswer {
			spare := new(protocol.Answer)
			read := reading(ns, hash, key, codec.Want{Bare: bare})
			second := &attempt{owner: h}
			read.begun = when.now
			for {
				n.begin(ctx, read, nil, spare, second, timing{now: n.clock.Uptime(), deadline: when.deadline})
				second.request.Flush()
				n.finish(ctx, read, spare, second, when.deadline)
				if !errors.Is(second.err, errPutOff) {
					break
				}
				tasks.Sleep(ctx, hedgeAfter) // the backup has no room yet, and the owner may never answer
				if race.ownerPutOff.Load() {
					break
				}
			}
			if second.err == nil && (spare.Status == protocol.Found || bare && spare.Status == protocol.Missing) {
				return &spareAnswer{*spare, h}
			}
			return nil
		})
		return race.spare != nil
	}
	if !hedge(ctx, t.owner.Peer, atOwner, atOthers) {
		return
	}
	ns.Counts.HedgesWon.Add(1)
	*a = race.spare.Answer
	t.owner = race.spare.from
	t.err = nil
	t.barred = false
}

// decides reports whether an owner's answer to a read says what became of the key.
func decides(a *protocol.Answer) bool {
	switch a.Status {
	case protocol.NotMine, protocol.NotExecuted, protocol.Unavailable, protocol.Overloaded, protocol.Fenced:
		return false
	}
	return true
}

// askHedged is askTogether, with the help of the backups if the owner is slow.
func (b *batch) askHedged(ctx context.Context, g readGroup) (putOff bool) {
	v := b.n.members.View()
	moves := b.mayMove(v, g.calls)
	if !v.BackupsRead() && !moves {
		return b.askTogether(ctx, g)
	}
	var spare []spareRead
	atOwner := func(ctx context.Context) (bool, time.Duration) {
		putOff = b.askTogether(ctx, g)
		if putOff {
			return true, b.n.timeout(ctx) / 2
		}
		return !slices.ContainsFunc(g.calls, func(c *batchCall) bool { return !c.done }), 0
	}
	atBackups := func(ctx context.Context) bool {
		if moves {
			spare = b.askEachAlone(ctx, g.calls)
		} else {
			spare = b.askBackups(ctx, v, g.calls)
		}
		return !slices.ContainsFunc(spare, func(r spareRead) bool { return !r.counts })
	}
	hedge(ctx, g.owner.Peer, atOwner, atBackups)
	for i := range spare {
		c := g.calls[i]
		if !c.done && spare[i].counts {
			*c.found, *c.err = spare[i].found, spare[i].err
			c.done = true
			c.namespace.Counts.HedgesWon.Add(1)
		}
	}
	return putOff
}

// spareRead is a backup's answer to a read of a batch.
type spareRead struct {
	found  found
	err    error
	counts bool // it can stand for the owner's
}

// askBackups reads the keys of some calls at their backups, and returns the answers beside the calls. It
// does not change the calls, because their owner is asked at the same time.
func (b *batch) askBackups(ctx context.Context, v *members.View, calls []*batchCall) []spareRead {
	spare := make([]spareRead, len(calls))
	byBackup := make(map[*members.Holder][]*batchCall)
	for i, c := range calls {
		h := v.OtherBackup(ring.SlotOf(c.hash))
		if h == nil {
			continue
		}
		second := &batchCall{found: &spare[i].found, err: &spare[i].err}
		second.op = *reading(c.namespace, c.hash, c.key, codec.Want{Bare: c.want.Bare})
		second.attempt.owner = h
		byBackup[h] = append(byBackup[h], second)
		c.namespace.Counts.Hedged.Add(1)
	}
	tasks.Each(maps.Keys(byBackup), func(h *members.Holder) { b.askTogether(ctx, readGroup{h, byBackup[h]}) })
	for i := range spare {
		r := &spare[i]
		r.counts = r.found.Version != 0 || calls[i].want.Bare && isMiss(r.err)
	}
	return spare
}
