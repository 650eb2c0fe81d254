package members

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// until waits for a condition. It looks whenever something has changed that may matter, and
// from time to time.
func (m *Members) until(ctx context.Context, f func() bool) {
	for !f() && ctx.Err() == nil {
		m.pause(ctx, 5*time.Millisecond)
	}
}

// pause waits until something about the members or the slots has changed, for d at most. Among many nodes it may wait longer.
func (m *Members) pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(max(d, min(m.View().scaled(d), longestPollPause)))
	defer t.Stop()
	select {
	case <-m.changed:
	case <-t.C:
	case <-ctx.Done():
	}
}

// progress wakes the goroutine that is in pause.
func (m *Members) progress() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// OnConnected is told when a member has a connection.
func (m *Members) OnConnected(p *peers.Peer) {
	if m.Client {
		m.Follower.connected(p)
		return
	}
	m.Reach.witness(p.Name, func(w *witness, _ time.Duration) { w.weReached = true })
	m.progress()
	m.Waves.introduce(p)
	m.Pinger.pings(p)
	select {
	case m.BackupLeases.connected <- struct{}{}:
	default:
	}
}

// OnServing is told how many slots are served here, whenever one more is.
func (m *Members) OnServing(slots int) {
	if slots == m.View().Owned {
		m.progress()
	}
}

// awaitPeer waits until a peer is connected or its member is gone, for peers.DialFor at most.
func (m *Members) awaitPeer(ctx context.Context, p *peers.Peer) {
	ctx, cancel := context.WithTimeout(ctx, peers.DialFor)
	defer cancel()
	m.until(ctx, func() bool { return p.Connected() || m.Peers.Get(p.ID) != p })
}

// task is a key for tasks.Group.Single: work that runs once at a time for each member.
type task struct {
	name   string
	member protocol.Member
}

// scaled returns the pause between questions that all nodes ask. In a crowd it grows with the number of pairs.
func (v *View) scaled(pause time.Duration) time.Duration {
	nodes := len(v.Table.Reach)
	if nodes <= timing.FewNodes {
		return pause
	}
	return min(pause*time.Duration(nodes*nodes/timing.FewNodes), time.Second)
}
