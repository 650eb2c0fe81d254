package protocol

import (
	"cmp"
	"time"

	"github.com/peercache/peercache/cache"
)

// An edit is a write whose value the owner works out, so that its caller need not read the key first. When its turn
// comes, the owner runs an editor on the key. If that changes nothing or declines, the edit is answered at once.
// Otherwise it becomes a Set or a Delete that depends on the entry which the editor has seen, and their rules apply.
//
// A repeated edit always writes, if only the same value again. Its caller acts on the answer, and may make the change in
// another way. The new version keeps out the first attempt, which may still be on its way, or be in a paused owner's copy.

// Draft is a key as an editor gets it and leaves it.
type Draft struct {
	Value []byte // an editor may replace it, but not change its bytes
	Found bool
	// TTL is the time that the value has left, or 0 if it has no end. A value that is new, or whose end the editor
	// has removed, gets WriteCall.TTL.
	TTL     time.Duration
	Changed bool   // the editor asks for a write
	Reply   []byte // for the edit's caller
}

// MaxEditWork bounds the bytes that edits go through while the slot is locked. Each may read the whole value.
const MaxEditWork = 4 << 20

// edit turns an edit into a conditional write, or returns the status that ends it.
func (s *writer) edit(w *write, now time.Duration) Status {
	c := &w.call
	var before Draft
	old, _ := s.shared.Memory.Peek(c.Ref, cache.Owned)
	if hasValue(&old) {
		before = Draft{Value: old.Value, Found: true, TTL: left(old.Expires, now)}
	} else {
		old = cache.Entry{}
	}
	if before.Found && s.shared.Used != nil { // or a counter that nobody reads would be evicted first
		s.shared.Used(c.Ref)
	}
	after, outcome := s.runEditor(c, before)
	w.value = after.Reply
	if outcome != Written {
		if c.Stamp.Within == 0 || outcome == Panicked {
			return outcome
		}
		w.outcome, after = outcome, before
	}

	c.Op, c.edited = OpSet, true
	if !after.Found {
		c.Op = OpDelete
	}
	c.Stamp = Stamp{} // refusal has checked it, and the condition takes its place
	c.If = UnchangedSince(Basis{Entry: old.Version})
	c.Tags, c.KeepsExpiry = old.Tags, before.Found
	c.adopt(&before, &after, c.TTL)
	return 0
}

// runEditor returns what an edit makes of a key, and the status that its caller gets if nothing comes in between.
func (s *writer) runEditor(c *WriteCall, before Draft) (Draft, Status) {
	if waiting := len(s.keys.get(c.Ref).queue); waiting*len(before.Value) > MaxEditWork { // those that write nothing run without a pause
		return Draft{}, Declined
	}
	after, refusal := s.shared.Edit(c.Ref, c.Value, before)
	switch size := len(after.Value); {
	case refusal != 0:
		return Draft{}, refusal
	case !before.Found && !after.Found:
		return Draft{}, Missing
	case !after.Changed:
		return after, Found
	case size >= largeCharge && s.shared.Writes.fullForLoad(size): // its caller can wait for room
		return Draft{}, Declined
	}
	return after, Written
}

// adopt makes a write store what an editor has left. ttl is for a value that gets no end from the editor.
func (c *WriteCall) adopt(before, after *Draft, ttl time.Duration) {
	c.Value, c.Borrowed = after.Value, false
	if after.TTL != before.TTL {
		c.KeepsExpiry, c.TTL = false, cmp.Or(after.TTL, ttl)
	}
}

// joinEdits makes the edits that wait behind an edit a part of its write. A deletion needs a write of its own, for its tombstone.
func (s *writer) joinEdits(k *key, w *write, old *cache.Entry, now time.Duration) {
	c := &w.call
	for work := 0; c.Op == OpSet && len(k.queue) > 0 && work < MaxEditWork; work += len(c.Value) {
		next := &k.queue[0].call
		if next.Op != OpEdit || next.Stamp.Version != 0 && !s.isOnlyAttempt(next) {
			break
		}
		before := Draft{Value: c.Value, Found: true, TTL: c.TTL}
		if c.KeepsExpiry {
			before.TTL = left(old.Expires, now)
		}
		after, refusal := s.shared.Edit(c.Ref, next.Value, before)
		if refusal != 0 || !after.Found {
			break
		}
		if after.Changed {
			c.adopt(&before, &after, next.TTL)
		}
		s.joinNext(k, after.Reply)
	}
	s.setWrite(k, w) // so far, it was charged for its arguments
}
