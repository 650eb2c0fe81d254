package members

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/roster"
)

// A new table visits all slots under the roster's lock, and the connections' readers wait for that lock with each
// heartbeat. So the records and goodbyes that arrive during one switch make one further table together.

// news are the events that wait for the roster. Each has a goroutine that will call Update, which bounds their number.
type news struct {
	m         *Members
	restUntil time.Duration // goodbyes wait until then; Members.mu guards it

	mu     sync.Mutex // guards events; no other lock is taken under it
	events []func(r *roster.Roster, now time.Duration)
}

// add notes an event. An Update with tell must follow.
func (n *news) add(event func(r *roster.Roster, now time.Duration)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, event)
}

// tell gives the roster all events that wait, in their order.
func (n *news) tell(r *roster.Roster, now time.Duration) {
	n.mu.Lock()
	events := n.events
	n.events = nil
	n.mu.Unlock()
	for _, event := range events {
		event(r, now)
	}
}

// LeaveNoticeFor bounds the goodbye to every member, and then that by gossip. One that has not
// heard it notices that the node is gone.
const LeaveNoticeFor = time.Second

// The goodbyes of a wave can arrive as fast as a starved node switches tables. The roster's lock would then never be
// free, and all calls would wait behind heartbeats. So a rest follows each switch, in which goodbyes
// are only collected. Any other news takes them along at once, so a failover does not wait.
const (
	restPerSwitch = 3 // times as long as the switch took
	maxRest       = LeaveNoticeFor / 4
)

// beginRest is called with Members.mu held. A member that has left answers no pings, so the rest is at most one heartbeat.
func (n *news) beginRest(switchTook time.Duration) {
	n.restUntil = n.m.cfg.Clock.Uptime() + min(restPerSwitch*switchTook, maxRest, n.m.View().Times.Renew)
}

// addLeaveNotice adds a goodbye to the news. The caller must run tell, which returns when the roster has heard it.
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

// HearLeaveNotices comes before a step that must not take a member that has left for failed, or for present.
func (m *Members) HearLeaveNotices() { m.Update(m.news.tell) }
