package pubsub

// fifo is a queue in a ring. Its zero value is empty.
type fifo[T any] struct {
	ring       []T // its length is a power of two
	first, len int
}

// keptRing is the longest ring that an empty queue keeps.
const keptRing = 256

func (q *fifo[T]) at(i int) *T { return &q.ring[(q.first+i)&(len(q.ring)-1)] }

func (q *fifo[T]) push(v T) {
	if q.len == len(q.ring) {
		ring := make([]T, max(2, 2*q.len))
		n := copy(ring, q.ring[q.first:])
		copy(ring[n:], q.ring[:q.first])
		q.ring, q.first = ring, 0
	}
	q.len++
	*q.at(q.len - 1) = v
}

func (q *fifo[T]) pop() (v T) {
	v, *q.at(0) = *q.at(0), v
	q.first, q.len = (q.first+1)&(len(q.ring)-1), q.len-1
	if q.len == 0 && len(q.ring) > keptRing {
		*q = fifo[T]{}
	}
	return v
}
