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

// A read waits at a new owner until the handoff of its slot is complete. So such a read is also hedged to the slot's
// previous owners, the donors, one of which still answers reads (protocol/frozen.go).

// donorsOf returns the previous owners of the key's slot to which a read may be hedged during a handoff.
func (e *Engine) donorsOf(o *Op, v *members.View, now time.Duration) []*members.Holder {
	slot := ring.SlotOf(o.Hash)
	donors := v.Donors(slot, now)
	if len(donors) == 0 || !o.hedgesAtDonors(e.cfg.Slots.Access(slot)&slots.Served != 0) {
		return nil
	}
	return donors
}

// spareAnswer is an answer of a backup or a previous owner that may replace the owner's answer.
type spareAnswer struct {
	protocol.Answer
	from *members.Holder
}

// firstAnswer calls ask concurrently for the previous owners of a slot and for the backup, which may be nil. It returns
// the first answer that is not nil, or nil.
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

// mayMove reports whether the slot of any of these reads may be in a handoff.
func (b *Batch) mayMove(v *members.View, calls []*batchCall) bool {
	now := b.engine.cfg.Clock.Uptime()
	return slices.ContainsFunc(calls, func(c *batchCall) bool { return len(b.engine.donorsOf(&c.Op, v, now)) > 0 })
}

// askEachAlone hedges a group by sending each read separately, and replaces askBackups during a handoff.
// An owner answers a group only when it can answer every key, so one slot in a handoff would delay the
// keys of all other slots too.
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
