package members

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/roster"
)

// Switching to a new table visits all slots under the roster's lock, and the connections' readers wait for that lock with
// each heartbeat. So all records and leave notices that arrive during one switch are batched into one further table.

// news queues membership events for the roster. Each event has a goroutine that will call Update, which bounds the queue.
type news struct {
	m         *Members
	restUntil time.Duration // leave notices are held back until then; Members.mu guards it

	mu     sync.Mutex // guards events; no other lock is taken under it
	events []func(r *roster.Roster, now time.Duration)
}

// add queues an event. The caller must then call Members.Update with n.tell.
func (n *news) add(event func(r *roster.Roster, now time.Duration)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, event)
}

// tell applies all queued events to the roster, in order.
func (n *news) tell(r *roster.Roster, now time.Duration) {
	n.mu.Lock()
	events := n.events
	n.events = nil
	n.mu.Unlock()
	for _, event := range events {
		event(r, now)
	}
}

// LeaveNoticeFor is the timeout for sending the leave notice to the members, and again for spreading it by gossip. A member
// that misses the notice finds out by itself that the node is gone.
const LeaveNoticeFor = time.Second

// When many nodes leave together, their leave notices can arrive as fast as an overloaded node switches tables. The
// roster's lock would then never be free, and all calls would wait behind heartbeats. So each switch is followed by a rest,
// in which leave notices are only queued. Any other event delivers them at once, so a failover does not wait.
const (
	restPerSwitch = 3 // a rest lasts this many times as long as the table switch took
	maxRest       = LeaveNoticeFor / 4
)

// beginRest holds leave notices back for a while after a table switch, but for one lease renewal at most, because a member
// that has left answers no pings. The caller holds Members.mu.
func (n *news) beginRest(switchTook time.Duration) {
	n.restUntil = n.m.cfg.Clock.Uptime() + min(restPerSwitch*switchTook, maxRest, n.m.View().Times.Renew)
}

// addLeaveNotice queues the event of a leave notice. The caller must run tell, which returns once the roster has applied it.
func (n *news) addLeaveNotice(event func(r *roster.Roster, now time.Duration)) (tell func()) {
	told := false // guarded by Members.mu
	n.add(func(r *roster.Roster, now time.Duration) {
		event(r, now)
		told = true
	})
	restLeft := func(*roster.Roster) time.Duration {
		if told {
			return 0
		}
		return n.restUntil - n.m.cfg.Clock.Uptime()
	}
	return func() {
		if rest := Query(n.m, restLeft); rest > 0 {
			tasks.Sleep(n.m.cfg.Tasks.Context(), rest)
		}
		n.m.Update(func(r *roster.Roster, now time.Duration) {
			if !told {
				n.tell(r, now)
			}
		})
	}
}

// HearLeaveNotices applies the queued leave notices at once. Call it before any step that must not mistake a member that
// has left for a failed or a present one.
func (m *Members) HearLeaveNotices() { m.Update(m.news.tell) }
