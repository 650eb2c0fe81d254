package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// syncing brings the backups up to date, before the owner serves the slot and when the table
// gives it other backups. The owner raises the term and sends a Sync to each backup, which
// replaces its copy. Then the former backups drop theirs.
//
// Until all have answered, no write gets a version. So a copy of an earlier term has
// everything that a later one has. If the owner served the slot before, reads go on.
type syncing struct {
	nonce   uint64 // 0: it starts when no write waits for backups
	waiting []Member
	freeing bool // the backups are up to date, and the former ones drop their copies
	resend  repeat
}

// restartSync starts a sync when no write waits for backups. The caller calls afterDrain.
func (s *Slot) restartSync() { s.sync, s.drained = &syncing{}, true }

// spent reports whether this backup has granted its copy to the owner of an earlier table.
// The present owner may have missed that table and not know it. If the taker and its
// backups died, no member could tell that the copy still counts.
func (s *Slot) spent() bool {
	return s.backup && s.term.Raiser == s.owner && len(s.spends) > 0
}

// beginSync raises the term and sends the slot to its backups.
func (s *Slot) beginSync(now time.Duration, out *Out) {
	s.nonces++
	s.known++
	s.term, s.made, s.spends = Term{s.known, s.shared.Self}, s.nonces, nil
	s.sync = &syncing{nonce: s.nonces, waiting: slices.Clone(s.backups)}
	s.sync.resend.start(now, s.shared.Resend)
	s.sendSync(now, out)
	for _, m := range s.backups {
		if !slices.Contains(s.copies, m) {
			s.copies = append(s.copies, m)
		}
	}
	s.continueSync(now, out)
}

// sendSync sends a Sync to the members that have not answered it. Members without a copy also get
// the entries, if these fit into Shared.SyncBytes.
func (s *Slot) sendSync(now time.Duration, out *Out) {
	if len(s.sync.waiting) == 0 {
		return
	}
	m := s.copy()
	m.Kind, m.Nonce, m.Digest = Sync, s.sync.nonce, s.table.Digest
	m.Version, m.Generations = s.shared.Clock.Now(), s.shared.Generations.List()
	whole := m
	for _, to := range s.sync.waiting {
		if slices.Contains(s.copies, to) || slices.Contains(s.stagers, to) {
			out.send(to, m)
			continue
		}
		if whole.Content == nil {
			whole.Content = s.small(now)
			whole.Floor, whole.Deletions = s.shared.Memory.Floor(s.num), s.shared.Memory.ForgottenDeletion(s.num) // read after the contents
		}
		out.send(to, whole)
	}
}

// small lists this node's entries of the slot, if they fit into a Sync.
func (s *Slot) small(now time.Duration) []Item {
	items, size := s.Content(now), 0
	for i := range items {
		size += len(items[i].Ref.Key) + len(items[i].Value) + 8*len(items[i].Tags) + 48
	}
	if size > s.shared.SyncBytes {
		return nil
	}
	return items
}

// onSync replaces this backup's copy with the owner's. A former backup drops its copy. A repeated
// Sync has the current term and replaces nothing, because that would undo later writes.
func (s *Slot) onSync(from Member, m *Message, now time.Duration, out *Out) {
	if !s.answerable(from, m, out) || s.owner != from || s.owner == s.shared.Self {
		return
	}
	a := Message{Kind: Synced, Slot: s.num, Nonce: m.Nonce, Term: m.Term}
	switch {
	case m.Term == s.term:
	case m.Term.Count <= s.known:
		if s.made >= m.Nonce && s.term.Raiser == from {
			return // it is late
		}
		a.Term, a.Known = Term{}, s.known
	case s.unknownTo(from):
		a.Term = Term{}
	case !s.backup:
		s.drop()
		s.known = m.Term.Count
	case s.incoming != nil && s.incoming.Nonce == m.Nonce:
		return
	default:
		s.learn(m)
		held := *m
		s.incoming = &held
		if len(m.Content) > 0 {
			s.shared.Memory.DropSlot(s.num, cache.StagedOnly)
			s.putStaged(m.Content, now)
			s.promote(m.Have)
		}
		if len(m.Content) > 0 || s.has(m.Have) {
			s.adopt(out)
		} else {
			out.Fetches = append(out.Fetches, Fetch{Slot: s.num, From: from, Nonce: m.Nonce, Term: m.Term})
		}
		return
	}
	out.send(from, a)
}

// unknownTo reports whether this node has a copy of another lineage that the owner was
// never granted.
func (s *Slot) unknownTo(owner Member) bool {
	return s.term.held() && s.term.Raiser != owner &&
		!slices.ContainsFunc(s.spends, func(sp Spend) bool { return sp.To == owner || sp.To == 0 })
}

// adopt gives this backup's copy the owner's term and confirms the Sync.
func (s *Slot) adopt(out *Out) {
	m := s.incoming
	s.incoming = nil
	s.shared.Memory.DropSlot(s.num, cache.StagedOnly)
	s.shared.Memory.RaiseFloor(s.num, m.Floor)
	s.term, s.made, s.spends = m.Term, m.Nonce, nil
	s.window = window{}
	s.known, s.backed = max(s.known, m.Term.Count), m.Term.Count
	out.send(m.Term.Raiser, Message{Kind: Synced, Slot: s.num, Nonce: m.Nonce, Term: m.Term})
}

func (s *Slot) onSynced(from Member, m *Message, now time.Duration, out *Out) {
	y := s.sync
	if y == nil || y.nonce != m.Nonce || !slices.Contains(y.waiting, from) {
		return
	}
	switch {
	case m.Term.held():
		y.waiting = without(y.waiting, from)
		s.continueSync(now, out)
	case m.Known == 0 && s.active: // the member has a copy that this node has not seen
		s.deactivate(out)
		s.startTake(now, out)
	default:
		s.known = max(s.known, m.Known)
		s.beginSync(now, out)
	}
}

// continueSync advances a sync once all members have answered. Former backups drop their copies
// only after the new ones have confirmed. Then this node starts to serve the slot, or resumes the
// writes that waited.
func (s *Slot) continueSync(now time.Duration, out *Out) {
	y := s.sync
	if len(y.waiting) == 0 && !y.freeing && s.active {
		y.freeing = true
		y.waiting = slices.DeleteFunc(slices.Clone(s.copies), func(m Member) bool {
			return slices.Contains(s.backups, m) || !slices.Contains(s.table.Members, m)
		})
		s.sendSync(now, out)
	}
	if len(y.waiting) > 0 {
		return
	}
	s.sync, s.copies = nil, slices.Clone(s.backups)
	s.stagers = slices.DeleteFunc(s.stagers, func(m Member) bool { return slices.Contains(s.backups, m) })
	if s.take != nil {
		s.activate(now, out)
		return
	}
	for k := range s.keys.all {
		s.step(k, now, out)
	}
}
