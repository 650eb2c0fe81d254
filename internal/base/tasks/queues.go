package tasks

import (
	"container/list"
	"sync"
)

// MaxQueued is how many callers may wait in one Queue.
const MaxQueued = 1 << 14

// Queues lets callers work on a key one after the other, in the order of their arrival. One caller
// holds the key's Queue, and must end that with Hand, Release or Dissolve. The zero value is ready.
type Queues struct {
	mu    sync.Mutex // guards byKey, and what each Queue has
	byKey map[QueueKey]*Queue
}

// QueueKey names a Queue. Scope must be comparable.
type QueueKey struct {
	Scope any
	Key   string
}

// Queue is the callers of one key. It exists while one of them holds it.
type Queue struct {
	all     *Queues
	key     QueueKey
	waiting list.List // of *Ticket
	issued  uint64    // the number of the last Ticket
}

// Ticket is the place of a caller that waits.
type Ticket struct {
	// Called gets one value: that of Hand or Dissolve, or nil after Release.
	Called chan any
	number uint64
	place  *list.Element // nil once it has left the queue
}

// Join adds a caller. Without a Ticket it holds the Queue at once. Without a Queue there is no room.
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

// Withdraw removes a caller that waits. It returns false if that has been called.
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

// Hand passes the Queue and v to the next caller, if there is one with a number up to last. It
// reports whether it did.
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

// Dissolve gives v to all callers that wait. None of them holds the Queue then.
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
