package cache

import "time"

// queue names one of the queues. Records leave it in the order in which they came.
type queue = uint8

const (
	recent   queue = iota // not read since they came
	frequent              // read since they came
	queueCount
	// The queues after these have the records that reserves protect, see shard.nextUnprotected.
	pinned        = queueCount + allReserves // never evicted
	skipped       = pinned + 1               // would have been displaced, but may not: see displace.go
	loadedBackups = skipped + 1              // see backups.go
	spares        = loadedBackups + 1
	allQueues     = spares + 1
)

// parked returns the queue of the reserve with that index.
func parked(reserve int) queue { return queueCount + queue(reserve) }

// queues is several doubly linked lists of records, linked by numbers instead of pointers. An
// element takes 24 bytes. A record knows the number of its element, keeps it when it moves to
// another queue, and leaves it to the record that replaces it. So none of this needs a look-up
// or an allocation.
//
// An element has its record's hash and no pointer to it, which the collector would follow in each cycle.
//
// Each list is a ring. Its sentinel is the element whose number is that of the queue.
type queues struct {
	// find returns the record with that hash and element.
	find func(hash uint64, element uint32) *record

	// Each chunk has chunkLen elements. A pointer to an array would cost a cache miss for its nil check.
	chunks [][]element
	free   uint32 // first of the free elements, linked by next; 0 if there is none
	lens   [allQueues]int

	// No record expires before due, and none of a chunk before the chunk's time in dues.
	due  time.Duration
	dues []time.Duration
}

type element struct {
	hash       uint64
	expires    time.Duration // of the record; 0 if that has no end, or the element has no record
	next, prev uint32
}

// chunkLen elements fill 1.5 KiB.
const chunkLen = 64

func (s *queues) at(n uint32) *element { return &s.chunks[n/chunkLen][n%chunkLen] }

// elements returns how many there are, with the unused ones.
func (s *queues) elements() int { return len(s.chunks) * chunkLen }

func (s *queues) record(n uint32) *record { return s.find(s.at(n).hash, n) }

// push adds a record at the end of a queue.
func (s *queues) push(q queue, r *record) {
	if s.free == 0 {
		s.grow()
	}
	n := s.free
	s.free = s.at(n).next
	s.at(n).hash = r.hash
	s.noteEnd(n, r)
	r.setElementNumber(n)
	s.link(n, q, r)
}

// grow adds a chunk of free elements. The first chunk begins with the sentinels.
func (s *queues) grow() {
	first := uint32(len(s.chunks)) * chunkLen
	s.chunks = append(s.chunks, make([]element, chunkLen))
	s.dues = append(s.dues, never)
	for n := first; n < first+chunkLen; n++ {
		if n < uint32(allQueues) {
			*s.at(n) = element{next: n, prev: n}
			continue
		}
		s.at(n).next = s.free
		s.free = n
	}
}

func (s *queues) remove(r *record) {
	n := r.elementNumber()
	s.unlink(n, r.queue)
	*s.at(n) = element{next: s.free}
	s.free = n
}

// move moves a record to the end of a queue.
func (s *queues) move(q queue, r *record) {
	n := r.elementNumber()
	s.unlink(n, r.queue)
	s.link(n, q, r)
}

// replace puts a record in the place of another with its hash, and moves it to the end of the queue. A
// record outside the order returns to the recent queue.
func (s *queues) replace(old, r *record) {
	r.element.Store(old.element.Load()) // with the marks
	r.queue = old.queue
	s.noteEnd(r.elementNumber(), r)
	switch {
	case r.pinned():
		s.move(pinned, r)
	case r.queue >= queueCount:
		s.move(recent, r)
	default:
		s.move(r.queue, r)
	}
}

// each calls f with every record. f must not change the queues.
func (s *queues) each(f func(*record)) {
	for q := range allQueues {
		for n, left := uint32(q), s.lens[q]; left > 0; left-- {
			n = s.at(n).next
			f(s.record(n))
		}
	}
}

// first returns the first record of a queue, or nil.
func (s *queues) first(q queue) *record {
	if s.lens[q] == 0 {
		return nil
	}
	return s.record(s.at(uint32(q)).next)
}

func (s *queues) link(n uint32, q queue, r *record) {
	r.queue = q
	s.lens[q]++
	x, sentinel := s.at(n), s.at(uint32(q))
	x.prev, x.next = sentinel.prev, uint32(q)
	s.at(sentinel.prev).next = n
	sentinel.prev = n
}

func (s *queues) unlink(n uint32, q queue) {
	s.lens[q]--
	x := s.at(n)
	s.at(x.prev).next, s.at(x.next).prev = x.next, x.prev
}
