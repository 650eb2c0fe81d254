package members

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/roster"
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
