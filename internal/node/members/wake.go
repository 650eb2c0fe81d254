package members

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/timing"
)

// A process can be stopped: by SIGSTOP, by a debugger, or because its host has no processor
// for it. The others may take it for dead and serve its slots before it goes on. So it may
// answer from its memory only for timing.Own.Awake after a goroutine of its own last ran. After a
// longer stop, the next call finds that this time is over. Then the node asks every member
// of its table for its terms, as in meet.go, and those that are new or back. A
// member that has dropped this node says so, and all slots are taken anew. When all have answered
// or left the table, the node goes on. Calls wait meanwhile.
//
// A busy machine may make that goroutine late. That costs one such round, and a dial's time if a lost
// member is silent.

// catchUpPause is the time between two rounds of questions.
const catchUpPause = 10 * time.Millisecond

// watch is the watchdog. It notices that the process was stopped, sends the pings of fence.go, and
// wakes the heartbeat. It ends with the node.
func (m *Members) watch(ctx context.Context) {
	own := timing.OwnOf(m.Failover)
	t := time.NewTicker(own.Beat)
	defer t.Stop()
	last := m.Clock.Uptime()
	pinged := -timing.Max
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		m.Stall()
		now := m.Clock.Uptime()
		if stopped := now - last; stopped > own.Awake {
			m.Log.Warn("cluster: the process was stopped: asking the members what it missed", "for", stopped.Round(time.Millisecond))
			m.resume(last, now)
		}
		last = now
		m.Authority.Awake(now)
		tasks.Signal(m.beats)
		if m.Fence > 0 && now+own.Beat/2 >= pinged+m.View().Times.PingEvery() || m.Clock.RunsShort() {
			pinged = now
			m.Pinger.pings(nil)
		}
	}
}

// resume is called when the process was stopped. It starts to find out what the node missed,
// in a goroutine that ends then.
func (m *Members) resume(since, now time.Duration) {
	stop := m.Authority.Suspend()
	m.Update(func(r *roster.Roster, _ time.Duration) { r.Stopped(stop, since, now) })
	m.Tasks.Go(func(ctx context.Context) {
		m.Gossip.Refresh()
		m.tryLost(ctx)
		m.catchUp(ctx, stop)
		if ctx.Err() != nil || m.stoppedAgain(stop) {
			return
		}
		m.Update(func(r *roster.Roster, _ time.Duration) { r.CaughtUp(stop) })
		m.Until(ctx, func() bool { return !Query(m, (*roster.Roster).Behind) || m.stoppedAgain(stop) })
		if ctx.Err() == nil && m.Authority.CaughtUp(stop) {
			m.Log.Warn("cluster: the process goes on: it knows what it missed")
			for id := range m.Peers.All() { // members that have dropped this node let it in now
				m.meetSoon(id)
			}
		}
		m.NoteProgress()
	})
}

// stoppedAgain reports whether a later stop has its own goroutine.
func (m *Members) stoppedAgain(stop uint64) bool {
	latest, _ := m.Authority.Stops()
	return latest != stop
}

// tryLost tries the members that this node had lost. They may have come back while the process was
// stopped, and have served its slots.
func (m *Members) tryLost(ctx context.Context) {
	lost := Query(m, func(r *roster.Roster) []roster.Absence { return r.Missing(m.Clock.Uptime()) })
	tasks.Each(slices.Values(lost), func(a roster.Absence) {
		if m.Peers.Reach(ctx, a.ID, a.Peer, m.View().Times.Dial) == nil {
			m.Heard(roster.FromDial, a.Record)
		}
	})
}

// catchUp returns when every member of the table has told its terms or is gone. It also waits for members
// that are back or that the node has only heard of, but only until gossip would have reported them dead.
func (m *Members) catchUp(ctx context.Context, stop uint64) {
	var met sync.Map // by protocol.Member
	times := m.View().Times
	timeout := times.Dial
	for begin := m.Clock.Uptime(); ctx.Err() == nil && !m.stoppedAgain(stop); tasks.Sleep(ctx, catchUpPause) {
		members := m.View().Table.Members
		if m.Clock.Uptime() < begin+max(times.Lease, timing.OldLease) {
			members = slices.Concat(members, Query(m, (*roster.Roster).Unmet))
		}
		left := make(map[*peers.Peer]bool)
		for _, id := range members {
			_, done := met.Load(id)
			if p := m.Peers.Get(id); p != nil && !done {
				left[p] = true
			}
		}
		if len(left) == 0 {
			return
		}
		tasks.Each(maps.Keys(left), func(p *peers.Peer) {
			if m.meetOnce(ctx, p, timeout) {
				met.Store(p.ID, nil)
			}
		})
		timeout = min(2*timeout, TellFor) // a busy member needs longer
	}
}

// dropNear drops every near copy. It is called after the slots have switched tables, so that
// copies that were asked for before are not kept either.
func (m *Members) dropNear() {
	for slot := range cache.Slots {
		m.Store.DropSlot(slot, cache.NearOnly)
	}
}
