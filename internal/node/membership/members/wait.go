package members

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// LongestPollPause is the longest pause between two checks of a condition that is polled.
const LongestPollPause = 100 * time.Millisecond

// Until waits until f returns true or ctx ends. It calls f after NoteProgress, and otherwise polls.
func (m *Members) Until(ctx context.Context, f func() bool) {
	for !f() && ctx.Err() == nil {
		m.Pause(ctx, 5*time.Millisecond)
	}
}

// Pause waits until NoteProgress is called or d has passed. In a large cluster, d is stretched up to LongestPollPause.
func (m *Members) Pause(ctx context.Context, d time.Duration) {
	tasks.Doze(ctx, max(d, min(m.View().scaled(d), LongestPollPause)), m.changed)
}

// NoteProgress wakes a goroutine that waits in Pause or Until, because the members or the slots have changed.
func (m *Members) NoteProgress() {
	tasks.Signal(m.changed)
}

// OnConnected handles a new connection to a member: it announces this node if it is joining, and renews the leases. A
// client does not call it.
func (m *Members) OnConnected(p *peers.Peer) {
	m.reach.OnConnected(p.Name)
	m.NoteProgress()
	m.introduce(p)
	m.pinger.pings(p)
	tasks.Signal(m.backupLeases.connected)
}

// OnServing is called with the number of served slots whenever it rises. It wakes Until when all owned slots are served.
func (m *Members) OnServing(slots int) {
	if slots == m.View().Owned {
		m.NoteProgress()
	}
}

// task is a key for tasks.Group.Single: work that runs once at a time for each member.
type task struct {
	name   string
	member protocol.Member
}

// scaled stretches the pause between requests that all nodes send to each other. Above timing.FewNodes nodes, it grows
// with the number of pairs, up to a second.
func (v *View) scaled(pause time.Duration) time.Duration {
	nodes := len(v.Table.Reach)
	if nodes <= timing.FewNodes {
		return pause
	}
	return min(pause*time.Duration(nodes*nodes/timing.FewNodes), time.Second)
}
