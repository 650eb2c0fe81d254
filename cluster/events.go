package cluster

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/roster"
)

// EventKind says what an Event is.
type EventKind uint8

const (
	// MemberJoined: a member serves, or is back.
	MemberJoined EventKind = iota + 1
	// MemberLeft: a member has left in order.
	MemberLeft
	// MemberFailed: a member does not answer any longer.
	MemberFailed
	// HandedOver: new owners and their backups have all slots that this node has lost.
	HandedOver
)

func (k EventKind) String() string {
	switch k {
	case MemberJoined:
		return "joined"
	case MemberLeft:
		return "left"
	case MemberFailed:
		return "failed"
	case HandedOver:
		return "handed over"
	}
	return "unknown"
}

// Event is something that happened to another member, or to this node's slots.
type Event struct {
	Kind  EventKind
	Name  string // of the member; empty with HandedOver
	Peer  string // its address for other nodes
	Slots int    // with HandedOver: how many
	Time  time.Time
	Why   string // with MemberFailed: how this was noticed

	missing string // the members that were lost together, if there were too many of them
}

// maxEvents is how many events a listener may be behind. It misses older ones.
const maxEvents = 256

// events hands events to the listeners.
type events struct {
	mu        sync.Mutex // guards what follows
	listeners map[chan Event]bool
	closed    bool
}

func newEvents() *events { return &events{listeners: make(map[chan Event]bool)} }

func (e *events) joined(rec roster.Record) {
	e.tell(Event{Kind: MemberJoined, Name: rec.Name, Peer: rec.Peer})
}

func (e *events) departed(d roster.Departure, tooMany []string) {
	ev := Event{Kind: MemberLeft, Name: d.Name, Peer: d.Peer}
	if !d.Left {
		ev.Kind, ev.Why, ev.missing = MemberFailed, d.Why, and(tooMany)
	}
	e.tell(ev)
}

func (e *events) handedOver(slots int) {
	if slots > 0 {
		e.tell(Event{Kind: HandedOver, Slots: slots})
	}
}

// tell does not block, so it may be called with any lock held.
func (e *events) tell(ev Event) {
	ev.Time = time.Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	for ch := range e.listeners {
		if len(ch) == cap(ch) {
			select {
			case <-ch: // the oldest
			default: // the listener was faster
			}
		}
		ch <- ev // only tell sends, with mu held, so there is room
	}
}

func (e *events) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	for ch := range e.listeners {
		close(ch)
	}
	clear(e.listeners)
}

// Events returns a channel with all events from now on, and a function that closes it. It is
// also closed with the node. A listener that is more than 256 events behind misses the
// oldest.
func (n *Node) Events() (<-chan Event, func()) {
	e := n.events
	ch := make(chan Event, maxEvents)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		close(ch)
		return ch, func() {}
	}
	e.listeners[ch] = true
	return ch, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.listeners[ch] {
			delete(e.listeners, ch)
			close(ch)
		}
	}
}
