package node

import (
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/words"
	"github.com/peercache/peercache/internal/node/membership/roster"
)

// EventKind says what an Event is.
type EventKind uint8

// Package cluster documents the kinds, and has the same numbers.
const (
	MemberJoined EventKind = iota + 1
	MemberLeft
	MemberFailed
)

// Event is something that happened to another member.
type Event struct {
	Kind EventKind
	Name string // the member's name
	Peer string // the member's address for requests from other nodes
	Time time.Time
	Why  string // for MemberFailed: how the failure was detected

	missing string // the names of the lost members, if their loss may have taken all copies of an entry
}

// maxEvents is how many events a listener's channel buffers. When it is full, the oldest event is dropped.
const maxEvents = 256

// events hands events to the listeners.
type events struct {
	mu        sync.Mutex // guards what follows
	listeners map[*listener]bool
	closed    bool
}

func newEvents() *events { return &events{listeners: make(map[*listener]bool)} }

func (e *events) joined(rec roster.Record) {
	e.tell(Event{Kind: MemberJoined, Name: rec.Name, Peer: rec.Peer})
}

func (e *events) departed(d roster.Departure, tooMany []string) {
	ev := Event{Kind: MemberLeft, Name: d.Name, Peer: d.Peer}
	if !d.Left {
		ev.Kind, ev.Why, ev.missing = MemberFailed, d.Why, words.All(tooMany)
	}
	e.tell(ev)
}

// tell sends ev to all listeners. It does not block, so it may be called with any lock held.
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
type listener struct {
	tell  func(Event)
	close func()
}

// Events is documented at cluster.Node.Events. convert makes the elements of the channel.
func Events[E any](n *Node, convert func(Event) E) (<-chan E, func()) {
	e, ch := n.events, make(chan E, maxEvents)
	l := &listener{close: func() { close(ch) }}
	l.tell = func(ev Event) {
		if len(ch) == cap(ch) {
			select {
			case <-ch: // drop the oldest event
			default: // the listener has made room meanwhile
			}
		}
		ch <- convert(ev) // only tell sends, with events.mu held, so there is room
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		l.close()
		return ch, func() {}
	}
	e.listeners[l] = true
	return ch, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.listeners[l] {
			delete(e.listeners, l)
			l.close()
		}
	}
}
