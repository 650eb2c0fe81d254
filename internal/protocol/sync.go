package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// syncing brings the backups up to date, at the end of a take and when the table
// gives it other backups. The owner raises the term and sends a Sync to each backup, which
// replaces its copy. Then a Sync goes to every other member that has a copy, and frees it.
//
// Until all have answered, no write gets a version. So no member of the table has a copy that
// misses a later write. If the owner serves the slot already, reads go on.
type syncing struct {
	nonce   uint64 // 0: it starts when no write waits for backups
	waiting []Member
	freeing bool // the backups are up to date, and the other members drop their copies
	urgent  bool // a call waits for it
	resend  repeat
}

// restartSync starts a sync when no write waits for backups. The caller calls afterDrain.
func (s *Slot) restartSync() { s.sync, s.drained = &syncing{}, true }

func (s *Slot) raiseTerm() {
	s.known++
	s.term, s.writes = Term{s.known, s.shared.Self}, 0
}

// beginSync raises the term and sends the slot to its backups.
func (s *Slot) beginSync(now time.Duration, out *Out) {
	s.nonces++
	s.raiseTerm()
	s.coverBackups()
	s.validates = s.allValidate()
	s.endedOffers = 0
	if len(s.oldHolders()) > 0 {
		s.addAncestors(Ancestor{Term: s.term})
	}
	s.sync = &syncing{nonce: s.nonces, waiting: slices.Clone(s.backups)}
	s.sync.resend.start(now, s.shared.Resend)
	s.sendSync(now, out)
	for _, m := range s.backups {
		if !slices.Contains(s.holders, m) {
			s.holders = append(s.holders, m)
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
	m.Urgent = s.sync.urgent
	whole := m
	for _, to := range s.sync.waiting {
		if s.sync.freeing || slices.Contains(s.holders, to) || slices.Contains(s.stagers, to) {
			out.send(to, m)
			continue
		}
		if whole.Content == nil {
			whole.Content = s.small(now)
			whole.Floor, whole.Deletions = s.shared.Memory.Floors(s.num), s.shared.Memory.ForgottenDeletions(s.num) // read after the contents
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

// onSync replaces this backup's copy with the owner's. Any other member drops its copy. A repeated
// Sync has the current term and replaces nothing, because that would undo later writes.
func (s *Slot) onSync(from Member, m *Message, now time.Duration, out *Out) {
	if !s.answerable(from, m, out) || s.owner != from || s.owner == s.shared.Self {
		return
	}
	a := Message{Kind: Synced, Slot: s.num, Nonce: m.Nonce, Term: m.Term}
	fetch := Fetch{Slot: s.num, From: from, Nonce: m.Nonce, Term: m.Term}
	if m.Urgent {
		out.Urgent = append(out.Urgent, fetch)
	}
	switch {
	case m.Term == s.term:
	case m.Term.Count <= s.known:
		a.Term, a.Known = Term{}, s.known
	case s.term.held() && s.term.Raiser != from && !slices.Contains(m.Merged, Copy{s.shared.Self, s.term, s.writes}):
		a.Term = Term{} // the owner has neither made this copy nor merged it
	case !s.backup:
		s.dropApart(Ancestor{Term: m.Term})
		s.known, s.merged = m.Term.Count, m.Merged
	case s.incoming != nil && s.incoming.Nonce == m.Nonce:
		return
	default:
		s.learn(m)
		held := *m
		s.incoming = &held
		if len(m.Content) > 0 {
			s.shared.Memory.DropSlot(s.num, cache.StagedOnly)
			s.putStaged(m.Content, now)
			s.promote(m.Have, m.Content)
		}
		if len(m.Content) > 0 || s.has(m.Have) {
			s.adopt(out)
		} else {
			out.Fetches = append(out.Fetches, fetch)
		}
		return
	}
	out.send(from, a)
}

// adopt gives this backup's copy the owner's term and confirms the Sync.
func (s *Slot) adopt(out *Out) {
	s.Thaw()
	m := s.incoming
	s.incoming = nil
	s.shared.Memory.DropSlot(s.num, cache.StagedOnly)
	s.shared.Memory.RaiseFloors(s.num, m.Floor)
	s.ancestors = m.Ancestors
	s.noteLostOwner(s.term)
	s.term, s.writes, s.merged = m.Term, 0, m.Merged
	s.origin, s.window = m.Origin, window{}
	s.validates = s.allValidate()
	s.endPending()
	s.endedOffers = 0
	gaps := s.shared.Memory.Gaps(s.num) // first, so that a later gap counts
	s.noteWhole(m.Have)
	s.unmerged = false
	s.unseenUpTo = s.shared.Clock.Now()
	s.known = max(s.known, m.Term.Count)
	s.covered = nil
	s.coverGivers()
	s.addFreed(m.Freed)
	if s.whole || !s.IsExtra() {
		s.gaps = gaps
	}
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
		s.stoppedReading(from)
		s.continueSync(now, out)
	case m.Known == 0: // it is not about the term: the member has a copy that this node has not seen
		s.retake(now, out)
	default:
		s.known = max(s.known, m.Known)
		s.beginSync(now, out)
	}
}

// continueSync advances a sync once all members have answered. Old copies are freed only after the
// backups have confirmed. Then this node starts to serve the slot, or resumes the writes that waited.
func (s *Slot) continueSync(now time.Duration, out *Out) {
	y := s.sync
	if len(y.waiting) == 0 && !y.freeing {
		y.freeing, y.waiting = true, s.oldHolders()
		y.resend.start(now, s.shared.Resend)
		s.sendSync(now, out)
	}
	if len(y.waiting) > 0 {
		return
	}
	s.sync, s.holders = nil, slices.Clone(s.backups)
	s.covered = nil // all older copies are replaced or freed
	s.coverBackups()
	s.stagers = slices.DeleteFunc(s.stagers, func(m Member) bool { return slices.Contains(s.backups, m) })
	if s.take != nil {
		s.finishTake(now, out)
	}
	for k := range s.keys.all {
		s.step(k, now, out)
	}
}

// oldHolders lists the members that may have a copy and are not to keep it. After a take these are the
// givers. Otherwise they are former backups.
func (s *Slot) oldHolders() (list []Member) {
	for _, m := range s.table.Members {
		holds := slices.ContainsFunc(s.merged, func(c Copy) bool { return c.Holder == m }) || s.active && slices.Contains(s.holders, m)
		holds = holds || slices.ContainsFunc(s.former, func(l lease) bool { return l.holder == m })
		if holds && m != s.shared.Self && !slices.Contains(s.backups, m) {
			list = append(list, m)
		}
	}
	return list
}
