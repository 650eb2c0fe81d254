package protocol

import (
	"strconv"

	"github.com/peercache/peercache/cache"
)

// An Add changes a number at its owner. Numbers are decimal text, as JSON has them. The Adds of
// a key that wait while it is written become one write.

// joined is a write that became part of another one.
type joined struct {
	call  Call
	op    Op
	value []byte // of an Add: the number after it; of an edit: the reply
}

// numberOf returns the entry's value as a number, or 0 if it is not one.
func numberOf(e *cache.Entry) int64 {
	n, err := strconv.ParseInt(string(e.Value), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// fits reports whether the sum of an entry's number and delta fits into an int64.
func fits(e *cache.Entry, delta int64) bool {
	n := numberOf(e)
	return (n+delta > n) == (delta > 0)
}

// join adds up an Add and those that wait behind it. The number keeps its expiry and its tags.
func (s *writer) join(k *key, w *write, old *cache.Entry) {
	c, sum := &w.call, *old
	count := func(delta int64) []byte {
		sum.Value = strconv.AppendInt(nil, numberOf(&sum)+delta, 10)
		return sum.Value
	}
	w.value = count(c.Delta) // refusal has checked that it fits
	for len(k.queue) > 0 && k.queue[0].call.Op == OpAdd && fits(&sum, k.queue[0].call.Delta) {
		s.joinNext(k, count(k.queue[0].call.Delta))
	}
	c.Value = sum.Value
}

// joinNext makes the first write of the key's queue a part of the one in flight. Its caller will get that value.
func (s *writer) joinNext(k *key, value []byte) {
	w, next := k.write, k.queue[0]
	w.call.Deadline = max(w.call.Deadline, next.call.Deadline)
	w.joined = append(w.joined, joined{next.call.Call, next.call.Op, value})
	s.shared.Writes.release(next.cost)
	k.queue[0] = nil
	k.queue = k.queue[1:]
}
