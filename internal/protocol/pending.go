package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// A write reaches the backups one after another. If each showed it at once, a read at one backup could
// return the new value, and a later read at another the old one. So a backup holds the key back, until the
// owner says with a Validate that the write is visible (Katsarakis and others, Hermes, 2020). Meanwhile the
// owner answers with the old value, and a reader that does not want to wait asks it (Terrace and Freedman, CRAQ, 2009).
//
// A Validate has no answer. A backup that has waited long says Unsure, and the owner syncs the slot.

// mark is a write that a backup has stored, and that may not be visible yet.
type mark struct {
	hash  uint64
	nonce uint64 // of its Replicate; 0: only a Sync or a take ends the mark
	since time.Duration
}

// heldRead is a read at a backup that waits until its key is no longer held back.
type heldRead struct {
	call Call
	ref  cache.Ref
}

// pending is what a backup holds back. Marks and offers are in the order of their times.
type pending struct {
	marks  []mark
	offers []offer // see offer.go
	reads  []heldRead
	asked  time.Duration // when the last Unsure was sent
}

const (
	// ValidateWithin is how long after a write a read waits at a backup, before it asks the owner.
	ValidateWithin = 20 * time.Millisecond
	// unsureAfter is how many times Shared.Resend a backup waits until it says Unsure.
	unsureAfter = 4
)

// Pending reports whether this node holds keys back as a backup. Otherwise Holding is false for every key.
func (s *Slot) Pending() bool { return len(s.pending.marks)+len(s.pending.offers) > 0 }

// Holding reports whether this node must not answer for a key from its backup copy.
func (s *Slot) Holding(hash uint64) bool { return s.pending.since(hash) != noEnd }

// since returns since when a key is held back, or noEnd.
func (p *pending) since(hash uint64) time.Duration {
	since := noEnd
	if i := slices.IndexFunc(p.marks, func(m mark) bool { return m.hash == hash }); i >= 0 {
		since = p.marks[i].since
	}
	if i := slices.IndexFunc(p.offers, func(o offer) bool { return o.ref.Hash == hash }); i >= 0 {
		since = min(since, p.offers[i].since)
	}
	return since
}

// hold marks a key. It must come before the write is stored, because hits take no lock.
func (s *Slot) hold(m mark) {
	s.pending.marks = append(s.pending.marks, m)
	if s.shared.Holding != nil {
		s.shared.Holding(s.num)
	}
}

// validate tells the backups that a write is visible. An owner that no longer serves tells them nothing,
// because a backup may have refused the write.
func (s *Slot) validate(w *write, now time.Duration, out *Out) {
	if !s.validates || !s.active {
		return
	}
	for _, m := range s.backups {
		if m == w.offeredBy {
			out.send(m, s.acceptance(w, now))
		} else {
			out.send(m, Message{Kind: Validate, Slot: s.num, Nonce: w.replicateNonce, Term: s.term})
		}
	}
}

func (s *Slot) onValidate(m *Message, now time.Duration, out *Out) {
	if m.Term != s.term || m.Nonce == 0 {
		return
	}
	p := &s.pending
	p.marks = shrunk(slices.DeleteFunc(p.marks, func(x mark) bool { return x.nonce == m.Nonce }))
	s.resumeReads(now, out)
}

// shrunk frees the memory of an empty list that has grown for a hot key. There are thousands of slots.
func shrunk[T any](list []T) []T {
	if len(list) == 0 && cap(list) > 2 {
		return nil
	}
	return list
}

// AwaitCopy is ReadCopy for a key that is held back. It answers when that is over. The caller gives up
// after ValidateWithin.
func (s *Slot) AwaitCopy(call Call, ref cache.Ref, now time.Duration, out *Out) {
	a, wait := s.ReadCopy(ref, now)
	if wait && len(s.pending.reads) < s.shared.MaxParked {
		s.pending.reads = append(s.pending.reads, heldRead{call, ref})
		return
	}
	a.Call = call
	out.answer(a)
}

// resumeReads answers the reads whose keys are no longer held back.
func (s *Slot) resumeReads(now time.Duration, out *Out) {
	s.pending.reads = shrunk(slices.DeleteFunc(s.pending.reads, func(r heldRead) bool {
		a, wait := s.ReadCopy(r.ref, now)
		if !wait {
			a.Call = r.call
			out.answer(a)
		}
		return !wait
	}))
}

// endPending is called when this node's copy is replaced or dropped, or begins to be served. The callers
// of waiting reads give up by themselves.
func (s *Slot) endPending() { s.pending = pending{} }

// unsureAt returns when to send an Unsure, or noEnd.
func (s *Slot) unsureAt() time.Duration {
	if !s.Pending() || s.hasOldCopy() {
		return noEnd
	}
	_, since := s.pending.oldest()
	return max(since, s.pending.asked) + unsureAfter*s.shared.Resend
}

// oldest returns an Unsure that names the oldest mark or offer, and the time of that one.
func (p *pending) oldest() (Message, time.Duration) {
	if len(p.offers) == 0 || len(p.marks) > 0 && p.marks[0].since <= p.offers[0].since {
		return Message{Kind: Unsure, Nonce: p.marks[0].nonce}, p.marks[0].since
	}
	return Message{Kind: Unsure, Version: p.offers[0].version}, p.offers[0].since
}

func (s *Slot) tickPending(now time.Duration, out *Out) {
	if now < s.unsureAt() {
		return
	}
	m, _ := s.pending.oldest()
	m.Slot, m.Term = s.num, s.term
	out.send(s.owner, m)
	s.pending.asked = now
	s.resumeReads(now, out)
}

// onUnsure syncs the slot, unless the write that the backup waits for is still in flight.
func (s *Slot) onUnsure(from Member, m *Message, now time.Duration, out *Out) {
	inFlight := slices.Contains(s.open, m.Nonce) || m.Version != 0 && s.hasOffer(from, m.Version)
	if !s.Safe() || m.Term != s.term || inFlight {
		return
	}
	s.restartSync()
	s.afterDrain(now, out)
}
