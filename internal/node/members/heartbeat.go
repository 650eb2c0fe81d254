package members

import (
	"context"
	"runtime"
	"time"

	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// heartbeat tells the roster which members are silent, and renews this node's leases. The watchdog wakes it, and does not
// do that itself, because a wait for the roster's lock would look like a stop of the process. It ends with the node.
func (m *Members) heartbeat(ctx context.Context) {
	beat := timing.OwnOf(m.Failover).Beat
	last, asked := m.Clock.Uptime(), -timing.Max
	var queued time.Duration
	var minority minorityLog
	someSilent := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.beats:
		}
		if someSilent {
			m.HearGoodbyes()
		}
		m.Update(func(r *roster.Roster, now time.Duration) {
			if !m.Authority.Overdue() { // otherwise the process was just stopped, and has read nothing yet
				onTime := now-last < 2*beat && queued < beat
				r.Beat(now, ranFor(now-last, beat), onTime, m.heardOf)
			}
			silent := r.Silent()
			m.noteOverdue(silent)
			someSilent = len(silent) > 0
			m.Ends.NoteSilence(someSilent)
			m.Peers.Strained.Store(r.Strained())
			last = now
		})
		if last+beat/2 >= asked+m.View().Times.Renew {
			asked = last
			m.sendHeartbeats()
		}
		minority.beat(m)
		queued = m.timeInRunQueue()
	}
}

// sendHeartbeats asks each member for a lease. Without the fence, a ping travels in the same packet.
func (m *Members) sendHeartbeats() {
	read := m.BackupLeases.read.byOwner(m.View())
	m.mu.Lock() // first, so that no connection is held during a wait for it
	defer m.mu.Unlock()
	for _, p := range m.Peers.All() {
		if c := p.Conn(); c != nil {
			c.Hold()
			defer c.Release()
		}
	}
	m.BackupLeases.ask(0, read)
	if m.Fence == 0 {
		m.Pinger.sendPings(nil)
	}
}

// timeInRunQueue measures how long a goroutine waits for a processor. Go runs one that a timer wakes next, but one that the
// network wakes last. So in a busy application the watchdog may be punctual while no connection is read for seconds.
func (m *Members) timeInRunQueue() time.Duration {
	begin := m.Clock.Uptime()
	runtime.Gosched()
	return m.Clock.Uptime() - begin
}

// ranFor returns how much of the time between two beats counts as silence of others. A late beat counts like a punctual one,
// because this node may not have run in between. A beat that follows it at once does not count.
func ranFor(gap, beat time.Duration) time.Duration {
	if gap < beat*3/4 {
		return 0
	}
	return beat
}

func (m *Members) heardOf(id protocol.Member) bool {
	p := m.Peers.Get(id)
	return p != nil && p.Heard()
}

// noteOverdue holds back the writes to silent members, as far as these may wait.
func (m *Members) noteOverdue(silent []protocol.Member) {
	for _, id := range silent {
		if p := m.Peers.Get(id); p != nil {
			p.NoteOverdue()
		}
	}
}

// probe tries a member whose connection is silent, in a goroutine that ends then. A ping of gossip comes first, because it is cheap.
func (m *Members) probe(rec roster.Record, mayDial bool) {
	m.Tasks.Single(task{"probe", rec.ID}, func(ctx context.Context) {
		p := m.Peers.Get(rec.ID)
		if p == nil {
			return
		}
		v := m.View()
		if m.Gossip.Ping(GossipID(&rec), rec.Gossip) == nil {
			p.NoteAlive()
			return
		}
		if !mayDial {
			return
		}
		if !m.Peers.Strained.Load() {
			m.Tasks.Single(task{"ring", rec.ID}, func(context.Context) { m.RingWithout(v, rec.Name) }) // made ahead, so that calls do not wait for it
		}
		if m.Peers.Reach(ctx, rec.ID, rec.Peer, v.Times.Dial) == nil {
			p.NoteAlive()
		}
	})
}
