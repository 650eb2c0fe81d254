package lifecycle

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/membership/waves"
	"github.com/peercache/peercache/internal/protocol"
)

// A wave is a group of nodes that join or leave together. A node that gets into none prepares as if it were the only one.

// copyForJoin copies the slots that this node will hold when it has joined. It returns false if the members have changed
// meanwhile, and the caller then has to call it again.
func (j *Joiner) copyForJoin(ctx context.Context) bool {
	v, self := j.cfg.Members.View(), j.cfg.Members.Self()
	j.ahead.copyFor(ctx, v, j.cfg.Members.RingAfter(v, waves.StepOf(&self, roster.Active)), nil)
	return j.cfg.Members.View().Ring == v.Ring
}

// prepareAlone lets the other members copy what they will hold when this node has left.
func (w *Waves) prepareAlone(ctx context.Context) {
	tasks.Each(slices.Values(w.cfg.Members.View().Holders), func(h members.Holder) {
		p := h.Peer
		if p == nil {
			return
		}
		w.ahead.awaitPeer(ctx, p)
		if _, err := p.Call(ctx, codec.KindPrepare, nil, LeaveFor); err != nil && ctx.Err() == nil {
			w.cfg.Log.Debug("cluster: a member has not prepared for this one to leave: the rest goes with the switch", "member", p.Name, "err", err)
		}
	})
}

// OnPrepare handles the request of a member that is about to leave. In the background, it copies the slots that this node
// will hold afterwards, and then calls done.
func (w *Waves) OnPrepare(from protocol.Member, timeout time.Duration, done func()) {
	w.restarts.noteLeaving(from)
	started := w.cfg.Tasks.Single(task{"prepare", from}, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, min(timeout, LeaveFor))
		defer cancel()
		v := w.cfg.Members.View()
		if p := w.cfg.Peers.Get(from); p != nil {
			w.ahead.copyFor(ctx, v, w.cfg.Members.RingWithout(v, p), nil)
		}
		done()
	})
	if !started {
		done()
	}
}
