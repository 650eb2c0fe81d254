package wire

import "time"

// call is a request that waits for its reply. The goroutine that takes a call out of
// Conn.calls must send on done, once. The channel has room for that.
type call struct {
	id    uint32
	pos   uint64 // where its frame starts in all bytes of the connection
	done  chan struct{}
	began time.Duration // on the connection's clock, like the other times
	over  time.Duration // its deadline

	more func() time.Duration // see Pending.KeepOpen; may be nil

	slow     chan struct{} // gets one notice at slowAt, under Conn.mu, if the call is still in flight
	slowAt   time.Duration // never, unless the call has a patience
	patience time.Duration

	body []byte // at first the caller's room; written before the send on done, like the next two
	err  error
	at   time.Duration // when the reply came, or the call failed
}

func newCall() *call { return &call{done: make(chan struct{}, 1), slow: make(chan struct{}, 1)} }

// calls are the calls in flight. Conn.mu guards it. It is a ring because a map is slower with many
// callers.
type calls struct {
	// ring has the call with a number at that number modulo the length, which is a power of two.
	ring  []*call
	count int
	last  uint32 // the number that was given last
}

func newCalls() calls { return calls{ring: make([]*call, 32)} }

func (l *calls) at(id uint32) **call { return &l.ring[int(id)&(len(l.ring)-1)] }

// add gives a call its number. Numbers count up, so a late reply does not reach another call.
func (l *calls) add(k *call) {
	if 2*l.count == len(l.ring) {
		l.grow()
	}
	for l.last++; l.last == 0 || *l.at(l.last) != nil; l.last++ {
	}
	k.id = l.last
	*l.at(k.id) = k
	l.count++
}

// grow doubles the ring. Two numbers with different places before have different places after.
func (l *calls) grow() {
	old := l.ring
	l.ring = make([]*call, 2*len(old))
	for _, k := range old {
		if k != nil {
			*l.at(k.id) = k
		}
	}
}

// has reports whether the call with that number is in flight.
func (l *calls) has(id uint32) bool {
	k := *l.at(id)
	return k != nil && k.id == id
}

// take removes a call and returns it, or nil if there is none with that number.
func (l *calls) take(id uint32) *call {
	if !l.has(id) {
		return nil
	}
	k := *l.at(id)
	*l.at(id) = nil
	l.count--
	return k
}

// takeAll removes the calls for which f returns true, and returns them.
func (l *calls) takeAll(f func(*call) bool) (taken []*call) {
	for _, k := range l.ring {
		if k != nil && f(k) {
			taken = append(taken, l.take(k.id))
		}
	}
	return taken
}
