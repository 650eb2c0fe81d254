package calls

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// A read waits at a new owner until that has the slot. So the hedge of such a read also goes to the slot's earlier
// owners, one of which still answers (protocol/frozen.go).

// donorsOf returns the earlier owners that may answer a read.
func (e *Engine) donorsOf(o *Op, v *members.View, now time.Duration) []*members.Holder {
	slot := ring.SlotOf(o.Hash)
	donors := v.Donors(slot, now)
	if len(donors) == 0 || !o.hedgesAtDonors(e.cfg.Slots.Access(slot)&slots.Served != 0) {
		return nil
	}
	return donors
}

// spareAnswer is an answer that can stand for the owner's.
type spareAnswer struct {
	protocol.Answer
	from *members.Holder
}

// firstAnswer asks the givers and the backup, which may be nil, all at once. It returns nil if none knows the answer.
func firstAnswer(ctx context.Context, donors []*members.Holder, backup *members.Holder, ask func(context.Context, *members.Holder) *spareAnswer) *spareAnswer {
	if len(donors) == 0 {
		return ask(ctx, backup)
	}
	asked := slices.Clip(donors)
	if backup != nil && !slices.ContainsFunc(donors, func(h *members.Holder) bool { return h.ID == backup.ID }) {
		asked = append(asked, backup)
	}
	ctx, cancel := requestctx.WithCancel(ctx)
	defer cancel()
	var first atomic.Pointer[spareAnswer]
	tasks.Each(slices.Values(asked), func(h *members.Holder) {
		if a := ask(ctx, h); a != nil && first.CompareAndSwap(nil, a) {
			cancel()
		}
	})
	return first.Load()
}

// mayMove reports whether the slot of one of these reads may be on its way to its owner.
func (b *Batch) mayMove(v *members.View, calls []*batchCall) bool {
	now := b.engine.cfg.Clock.Uptime()
	return slices.ContainsFunc(calls, func(c *batchCall) bool { return len(b.engine.donorsOf(&c.Op, v, now)) > 0 })
}

// askEachAlone is askBackups while slots move. An owner answers a group only when it can answer all of it, so one
// moving slot also holds up the keys that only this owner has.
func (b *Batch) askEachAlone(ctx context.Context, calls []*batchCall) []spareRead {
	spare := make([]spareRead, len(calls))
	tasks.EachKey(len(calls), func(i int) {
		if ctx.Err() != nil {
			return
		}
		c, r := calls[i], &spare[i]
		c.Namespace.Counts.Hedged.Add(1)
		r.err = b.engine.Read(ctx, Reading(c.Namespace, c.Hash, c.Key, codec.Want{Bare: c.Want.Bare}), &r.found)
		r.counts = r.err == nil || c.Want.Bare && failure.IsMiss(r.err)
	})
	return spare
}
