package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// asker is a member whose Take or Sync waits here. Either this node does not have the
// member's table yet, or writes still wait for backups.
type asker struct {
	member Member
	msg    Message
}

// answerable reports whether a Take or a Sync can be answered now. It must be the sender's latest and
// name this node's table, and no write may wait for backups. If the table differs or writes are
// pending, the request is queued. If there are too many, the oldest is dropped, and its sender asks
// again.
func (s *Slot) answerable(from Member, m *Message, out *Out) bool {
	if i := slices.IndexFunc(s.askers, func(a asker) bool { return a.member == from }); i >= 0 {
		if s.askers[i].msg.Nonce > m.Nonce {
			return false // a newer one has arrived before
		}
		s.askers = slices.Delete(s.askers, i, i+1)
	}
	differs := s.table == nil || s.table.Digest != m.Digest
	if differs {
		out.Differ = append(out.Differ, from)
	}
	if !differs && len(s.open) == 0 {
		return true
	}
	if len(s.askers) >= s.shared.MaxParked {
		s.askers = slices.Delete(s.askers, 0, 1)
	}
	s.askers = append(s.askers, asker{from, *m})
	return false
}

// onTake gives the slot to its new owner. This node stopped serving the slot when it got its
// table, and refused the writes that had no version then.
func (s *Slot) onTake(from Member, m *Message, now time.Duration, out *Out) {
	if !s.answerable(from, m, out) || s.owner != from {
		return
	}
	g, sh := s.copy(), s.shared
	g.Nonce, g.Digest, g.Version, g.Wait = m.Nonce, m.Digest, sh.Clock.Now(), max(s.barred()-now, 0)
	if m.Clears != sh.Generations.Digest() {
		g.Generations = sh.Generations.List()
	}
	s.noteGranted()
	s.awaitTake(now)
	if sh.Readers != nil { // the take may bring offers to light
		s.dropNear()
	}
	out.send(from, g)
}

// copy returns a Grant that describes this node's copy.
func (s *Slot) copy() Message {
	m := Message{Kind: Grant, Slot: s.num, Term: s.term, Merged: s.merged, Writes: s.writes, Known: s.known, Origin: s.origin}
	if mem := s.shared.Memory; s.term.held() {
		m.Have = mem.Digest(s.num, cache.OwnedOnly)
		// Read after the digest, so that an entry evicted meanwhile is in one of the two.
		m.Floor, m.Deletions = mem.Floors(s.num), mem.ForgottenDeletions(s.num)
		m.Ancestors, m.Freed = s.ancestors, s.freed
		m.Unseen = max(1, s.unseenUpTo, mem.Forgotten(s.num))
	} else if s.backup { // what was copied ahead need not come with a Sync
		m.Have = mem.Digest(s.num, cache.StagedOnly)
	}
	return m
}

// onDone learns that the owner serves the slot, and has replaced or freed all copies that it knows. That
// ends the take here too. An old copy that is still here is reported.
func (s *Slot) onDone(from Member, m *Message, out *Out) {
	s.known = max(s.known, m.Term.Count)
	if s.table == nil || s.table.Digest != m.Digest || s.owner != from || s.owner == s.shared.Self {
		return
	}
	synced := m.Term == s.term
	freed := !s.term.held() && m.Term.Count == s.known // a Done of an earlier take has a lower term
	if synced || freed {
		s.endMerge()
		s.covered = nil
		s.answerDeferred(out)
	} else if s.hasOldCopy() {
		s.sendHeld(s.term, out)
	}
}

func (s *Slot) sendHeld(term Term, out *Out) {
	out.send(s.owner, Message{Kind: Held, Slot: s.num, Digest: s.table.Digest, Term: term})
}
