package members

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// A node that gets into no wave prepares its step as if it were the only one.

// copyForJoin copies what this node will hold when it has joined. It returns false if the
// members have changed meanwhile: then it has to be done again.
func (j *Joiner) copyForJoin(ctx context.Context) bool {
	v, self := j.m.View(), j.m.Self()
	j.m.ahead.copyFor(ctx, v, j.m.ringWith(v, &self), nil)
	return j.m.View().Ring == v.Ring
}

// prepareAlone lets the other members copy what they will hold when this node has left.
func (m *Members) prepareAlone(ctx context.Context) {
	tasks.Each(slices.Values(m.View().Holders), func(h Holder) {
		p := h.Peer
		if p == nil {
			return
		}
		m.awaitPeer(ctx, p)
		if _, err := p.Call(ctx, codec.KindPrepare, nil, LeaveFor); err != nil && ctx.Err() == nil {
			m.Log.Debug("cluster: a member has not prepared for this one to leave: the rest goes with the switch", "member", p.Name, "err", err)
		}
	})
}

// OnPrepare copies what this node will hold when the sender has left, and then calls done.
// Its goroutine ends then.
func (m *Members) OnPrepare(from protocol.Member, timeout time.Duration, done func()) {
	m.Restarts.noteLeaving(from)
	started := m.Tasks.Single(task{"prepare", from}, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, min(timeout, LeaveFor))
		defer cancel()
		v := m.View()
		if p := m.Peers.Get(from); p != nil {
			m.ahead.copyFor(ctx, v, m.ringWithout(v, p.Name), nil)
		}
		done()
	})
	if !started {
		done()
	}
}
