package node

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
)

// EventKind says what an Event is.
type EventKind uint8

// Package cluster documents the kinds, and has the same numbers.
const (
	MemberJoined EventKind = iota + 1
	MemberLeft
	MemberFailed
	HandedOver
)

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
	listeners map[listener]bool
	closed    bool
}

func newEvents() *events { return &events{listeners: make(map[listener]bool)} }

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
	for l := range e.listeners {
		l.tell(ev)
	}
}

func (e *events) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	for l := range e.listeners {
		l.close()
	}
	clear(e.listeners)
}

// listener is a channel of events, whatever the type of its elements.
type listener interface {
	tell(Event)
	close()
}

type channel[E any] struct {
	ch      chan E
	convert func(Event) E
}

func (c *channel[E]) tell(ev Event) {
	if len(c.ch) == cap(c.ch) {
		select {
		case <-c.ch: // the oldest
		default: // the listener was faster
		}
	}
	c.ch <- c.convert(ev) // only tell sends, with events.mu held, so there is room
}

func (c *channel[E]) close() { close(c.ch) }

// Events is documented at cluster.Node.Events. convert makes the elements of the channel.
func Events[E any](n *Node, convert func(Event) E) (<-chan E, func()) {
	e := n.events
	l := &channel[E]{ch: make(chan E, maxEvents), convert: convert}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		l.close()
		return l.ch, func() {}
	}
	e.listeners[l] = true
	return l.ch, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.listeners[l] {
			delete(e.listeners, l)
			l.close()
		}
	}
}
