package members

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// Before a member joins or leaves, the next holders copy entries from the owners, which go on
// serving. Then the switch to the new table is short.

// copyForJoin copies what this node will hold when it has joined. It returns false if the
// members have changed meanwhile: then it has to be done again.
func (j *Joiner) copyForJoin(ctx context.Context) bool {
	v, self := j.m.View(), j.m.Self()
	j.m.copyAhead(ctx, v, j.m.ringWith(v, &self))
	return j.m.View().Ring == v.Ring
}

// prepareOthers lets the other members copy what they will hold when this node has left. It
// takes at most half of the time that there is.
func (m *Members) prepareOthers(ctx context.Context) {
	end, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(end)/2)
	defer cancel()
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
			m.copyAhead(ctx, v, m.ringWithout(v, p.Name))
		}
		done()
	})
	if !started {
		done()
	}
}

// copyAhead copies the slots that this node will hold by the ring next, and does not hold
// yet, from all their owners at the same time.
func (m *Members) copyAhead(ctx context.Context, v *View, next *ring.Ring) {
	from := make(map[*peers.Peer][]int)
	for slot := range cache.Slots {
		if h := v.Owner(slot); h != nil && next.Holds(m.Name, slot) && !v.holds(slot) {
			from[h.Peer] = append(from[h.Peer], slot)
		}
	}
	tasks.Each(maps.Keys(from), func(p *peers.Peer) {
		m.awaitPeer(ctx, p)
		if err := m.Contents.Copy(ctx, p, from[p]); err != nil && ctx.Err() == nil {
			m.Log.Debug("cluster: copying ahead failed: the rest comes with the slots", "member", p.Name, "err", err)
		}
	})
}
