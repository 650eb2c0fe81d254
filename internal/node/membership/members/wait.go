package members

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// LongestPollPause is the most time between two looks at a condition.
const LongestPollPause = 100 * time.Millisecond

// Until waits for a condition. It looks whenever something has changed that may matter, and
// from time to time.
func (m *Members) Until(ctx context.Context, f func() bool) {
	for !f() && ctx.Err() == nil {
		m.Pause(ctx, 5*time.Millisecond)
	}
}

// Pause waits until something about the members or the slots has changed, for d at most. Among many nodes it may wait longer.
func (m *Members) Pause(ctx context.Context, d time.Duration) {
	tasks.Doze(ctx, max(d, min(m.View().scaled(d), LongestPollPause)), m.changed)
}

// NoteProgress wakes the goroutine that is in Pause.
func (m *Members) NoteProgress() {
	tasks.Signal(m.changed)
}

// OnConnected is told when a member has a connection to this one, which is no client.
func (m *Members) OnConnected(p *peers.Peer) {
	m.reach.OnConnected(p.Name)
	m.NoteProgress()
	m.introduce(p)
	m.pinger.pings(p)
	tasks.Signal(m.backupLeases.connected)
}

// OnServing is told how many slots are served here, whenever one more is.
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

// scaled returns the pause between questions that all nodes ask. In a crowd it grows with the number of pairs.
func (v *View) scaled(pause time.Duration) time.Duration {
	nodes := len(v.Table.Reach)
	if nodes <= timing.FewNodes {
		return pause
	}
	return min(pause*time.Duration(nodes*nodes/timing.FewNodes), time.Second)
}
