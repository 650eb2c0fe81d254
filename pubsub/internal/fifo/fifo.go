// Package fifo provides a queue backed by a ring buffer.
package fifo

// Queue is first in, first out. Its zero value is empty.
type Queue[T any] struct {
	ring       []T // its length is a power of two
	first, len int
}

// keptRing is the largest ring buffer, in items, that a queue keeps for reuse when it becomes empty.
const keptRing = 256

// Len returns the number of items.
func (q *Queue[T]) Len() int { return q.len }

// At returns the i-th item, counted from the oldest.
func (q *Queue[T]) At(i int) *T { return &q.ring[(q.first+i)&(len(q.ring)-1)] }

// Push adds an item.
func (q *Queue[T]) Push(v T) {
	if q.len == len(q.ring) {
		ring := make([]T, max(2, 2*q.len))
		n := copy(ring, q.ring[q.first:])
		copy(ring[n:], q.ring[:q.first])
		q.ring, q.first = ring, 0
	}
	q.len++
	*q.At(q.len - 1) = v
}

// Pop removes the oldest item. The queue must not be empty.
func (q *Queue[T]) Pop() (v T) {
	v, *q.At(0) = *q.At(0), v
	q.first, q.len = (q.first+1)&(len(q.ring)-1), q.len-1
	if q.len == 0 && len(q.ring) > keptRing {
		*q = Queue[T]{}
	}
	return v
}
