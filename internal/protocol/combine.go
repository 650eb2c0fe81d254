package protocol

import "slices"

// Plain writes that wait for the same key become one. All of them are in flight at the same time, so each
// may count as overwritten at once by the next. Only a Delete stands for other Deletes, so the tombstone is never left out.

// plain reports whether a write is a Set or a Delete that the owner never refuses, and whose answer says no more than that.
func (c *WriteCall) plain() bool {
	return c.Op <= OpDelete && c.If.Kind == Always && c.Keep == 0 && c.Stamp.Version == 0 && !c.Reports && !c.Pinned
}

func (w *write) plain() bool { return !w.load && !w.result && !w.answered && w.call.plain() }

// combine lets a write that takes its version stand for the plain ones behind it. The last of them is stored.
func (s *Slot) combine(k *key, w *write) {
	if !w.plain() {
		return
	}
	count := combinable(w, k.queue)
	for _, next := range k.queue[:count] {
		w.joined = append(w.joined, joined{call: w.call.Call, op: w.call.Op})
		deadline := max(w.call.Deadline, next.call.Deadline)
		w.call = next.call
		w.call.Deadline = deadline
		s.shared.Writes.release(w.cost)
		w.cost = next.cost
	}
	k.queue = slices.Delete(k.queue, 0, count)
}

// combinable returns how many writes of a queue can become one with the write before them.
func combinable(first *write, queue []*write) (count int) {
	deleted := first.call.Op == OpDelete
	for i, w := range queue {
		if !w.plain() {
			break
		}
		deleted = deleted || w.call.Op == OpDelete
		if !deleted || w.call.Op == OpDelete {
			count = i + 1
		}
	}
	return count
}
