package tasks

import (
	"container/list"
	"sync"
)

// MaxQueued is how many callers may wait in one Queue.
const MaxQueued = 1 << 14

// Queues is a FIFO lock for each key. One caller at a time holds the key's Queue, and must give it up with Hand, Release or
// Dissolve. The zero value is ready for use.
type Queues struct {
	mu    sync.Mutex // guards byKey, and the fields of every Queue
	byKey map[QueueKey]*Queue
}

// QueueKey names a Queue. Scope must be comparable.
type QueueKey struct {
	Scope any
	Key   string
}

// Queue is the FIFO lock of one key, with the callers that wait for it. It exists only while a caller holds it.
type Queue struct {
	all     *Queues
	key     QueueKey
	waiting list.List // of *Ticket
	issued  uint64    // the number of the last Ticket
}

// Ticket is a waiting caller's place in a Queue.
type Ticket struct {
	// Called receives one value when the wait is over: the one passed to Hand or Dissolve, or nil after Release.
	Called chan any
	number uint64
	place  *list.Element // nil once the ticket has left the queue
}

// Join enters the key's Queue. If the Ticket is nil, the caller holds the Queue at once, and otherwise it must wait on
// Ticket.Called. Both results are nil if MaxQueued callers are already waiting.
func (s *Queues) Join(key QueueKey) (*Queue, *Ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.byKey[key]
	switch {
	case q == nil:
		if s.byKey == nil {
			s.byKey = make(map[QueueKey]*Queue)
		}
		q = &Queue{all: s, key: key}
		s.byKey[key] = q
		return q, nil
	case q.waiting.Len() >= MaxQueued:
		return nil, nil
	}
	q.issued++
	t := &Ticket{Called: make(chan any, 1), number: q.issued}
	t.place = q.waiting.PushBack(t)
	return q, t
}

// Withdraw removes a waiting caller from the queue. It returns false if that is too late, because t.Called has been sent
// its value.
func (q *Queue) Withdraw(t *Ticket) bool {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	if t.place == nil {
		return false
	}
	q.waiting.Remove(t.place)
	t.place = nil
	return true
}

// Last returns the number of the caller that has joined last.
func (q *Queue) Last() uint64 {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	return q.issued
}

// Hand passes the lock and v to the next waiting caller, and returns true. If nobody waits whose ticket number is at most
// last, it returns false, and the caller keeps the lock.
func (q *Queue) Hand(v any, last uint64) bool {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	return q.callNext(v, last)
}

// Release passes the Queue to the next caller, if there is one.
func (q *Queue) Release() {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	if !q.callNext(nil, q.issued) {
		delete(q.all.byKey, q.key)
	}
}

// Dissolve wakes all waiting callers with v, and removes the Queue. None of them gets the lock.
func (q *Queue) Dissolve(v any) {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	for q.callNext(v, q.issued) {
	}
	delete(q.all.byKey, q.key)
}

func (q *Queue) callNext(v any, last uint64) bool {
	first := q.waiting.Front()
	if first == nil || first.Value.(*Ticket).number > last {
		return false
	}
	t := q.waiting.Remove(first).(*Ticket)
	t.place = nil
	t.Called <- v
	return true
}
