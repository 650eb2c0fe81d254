package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// take is an attempt of the new owner to get the slot. A new table ends it. A late message
// for an ended take has the wrong nonce and is ignored.
type take struct {
	nonce   uint64
	waiting []Member // members that have not granted yet
	grants  []grant
	resend  repeat
	after   time.Duration // by then, all members that a giver has removed have stopped serving

	// Once all have granted, grants has only the copies that count. This node's own is the first
	// of its group.
	collecting    bool
	oneHistory    bool                   // see hasOneHistory
	origin        Origin                 // of the merged copy
	granted       []Copy                 // all copies, also those that do not count
	fetching      []Member               // members whose content has not arrived
	newestEntries map[uint64]newestEntry // by hash, if several copies count
}

// grant is what a member, or this node itself, had of the slot when it granted it.
type grant struct {
	Message
	from   Member
	bit    uint64 // stands for this copy in newestEntry.copies
	shrunk bool   // the copy may have lost an entry since the grant
	// ofOwner: it is the copy of the term's owner, or was equal to that.
	ofOwner bool

	fetched uint64 // entries so far
	highest uint64 // of their hashes
}

// giver returns a member's grant, or nil.
func (t *take) giver(m Member) *grant {
	for i := range t.grants {
		if t.grants[i].from == m {
			return &t.grants[i]
		}
	}
	return nil
}

// TakeWaitsFor lists the members that hold up this node's take.
func (s *Slot) TakeWaitsFor() []Member {
	switch {
	case s.take == nil:
		return nil
	case s.sync != nil:
		return slices.Clone(s.sync.waiting)
	}
	return slices.Concat(s.take.waiting, s.take.fetching)
}

// startTake asks every member of the table for the slot.
func (s *Slot) startTake(now time.Duration, out *Out) {
	s.nonces++
	s.take = &take{nonce: s.nonces, after: s.barred(), waiting: without(slices.Clone(s.table.Members), s.shared.Self)}
	s.take.resend.start(now, s.takeResend())
	s.sendTakes(out)
	s.tryActivate(now, out)
}

func (s *Slot) sendTakes(out *Out) {
	m := Message{Kind: Take, Slot: s.num, Nonce: s.take.nonce, Digest: s.table.Digest, Clears: s.shared.Generations.Digest()}
	for _, to := range s.take.waiting {
		out.send(to, m)
	}
}

// drop drops this node's copy.
func (s *Slot) drop() {
	s.Thaw()
	s.shared.Memory.DropSlot(s.num, cache.OwnedOnly|cache.StagedOnly)
	if s.term.held() {
		s.term, s.writes, s.merged = Term{}, 0, nil
		s.ancestors = nil
		s.covered = nil
	}
	s.whole = false
	s.gaps = s.shared.Memory.Gaps(s.num)
	s.unmerged = false
	s.endPending()
}

func (s *Slot) onGrant(from Member, m *Message, now time.Duration, out *Out) {
	t := s.take
	if t == nil || m.Nonce != t.nonce || !slices.Contains(t.waiting, from) {
		return
	}
	t.waiting = without(t.waiting, from)
	s.stoppedReading(from)
	if m.Wait > 0 {
		t.after = max(t.after, now+m.Wait)
	}
	s.learn(m)
	s.known = max(s.known, m.Term.Count, m.Known)
	if m.Term.held() || m.Have.Count > 0 || len(m.Merged) > 0 || m.Origin.Since != 0 { // most members have nothing to tell
		t.grants = append(t.grants, grant{Message: *m, from: from})
	}
	s.tryActivate(now, out)
}

// learn applies the generations in a Grant or a Sync, and advances the clock past the sender's. It
// also records up to which version the sender has forgotten deletions early.
func (s *Slot) learn(m *Message) {
	for _, g := range m.Generations {
		s.shared.Generations.Merge(g.Scope, g.Generation)
	}
	s.shared.Clock.Observe(m.Version)
	s.shared.Memory.RaiseWatermarks(s.num, m.Deletions)
}

// tryActivate continues a take once all members have granted and no other member can still serve
// the slot.
func (s *Slot) tryActivate(now time.Duration, out *Out) {
	t := s.take
	if t == nil || len(t.waiting) > 0 || t.collecting || len(s.open) > 0 || now < t.after {
		return
	}
	t.collecting = true
	all := make([]grant, 0, 4) // on the stack, because a join takes thousands of slots at once
	all = append(all, grant{Message: s.copy(), from: s.shared.Self})
	all = append(all, t.grants...)
	t.grants, s.holders = copiesThatCount(all), nil
	for i := range all {
		g := &all[i]
		if g.Term.held() {
			t.granted = append(t.granted, Copy{g.from, g.Term, g.Writes})
		}
		if len(t.grants) == 1 && g.Have == t.grants[0].Have {
			s.holders = append(s.holders, g.from)
		}
	}
	s.readable = s.readable && len(t.grants) == 1 && t.grants[0].from == s.shared.Self // a merge passes through old values
	if len(t.grants) != 1 || t.grants[0].from != s.shared.Self {
		s.Thaw()
	}
	s.unseenUpTo = max(s.unseenUpTo, s.unseenIn(t.grants, all))
	t.origin = s.originOf(all)
	if !slices.ContainsFunc(t.grants, grant.hasHistory) && t.origin.Lost && s.shared.Emptied != nil {
		s.shared.Emptied()
	}
	t.oneHistory = s.hasOneHistory()
	s.collect(out)
	s.collected(now, out)
}

// activate starts to serve the slot. Until the last owner's leases have ended, every write
// revokes the key at all members.
func (s *Slot) activate(now time.Duration) {
	s.shared.Memory.DropSlot(s.num, cache.NearOnly|cache.StagedOnly)
	s.taken = s.take.nonce
	s.repeatedUpTo = s.shared.Clock.Now()
	s.oldLeasesEnd = now + s.table.MaxNear
	s.active = true
	s.gaps = s.shared.Memory.Gaps(s.num)
	s.Thaw()
	s.readable = false
	s.endPending()
	s.activated = now
	s.shared.Serving(s.num, true)
}

// finishTake is called when the backups have the slot, and all other copies are freed.
func (s *Slot) finishTake(now time.Duration, out *Out) {
	if !s.active {
		s.activate(now)
	}
	s.take = nil
	s.endMerge()
	s.sendDone(s.table.Members, out)
	s.answerDeferred(out)
	s.replayParked(now, out)
}

func (s *Slot) sendDone(to []Member, out *Out) {
	for _, m := range to {
		if m != s.shared.Self {
			out.send(m, Message{Kind: Done, Slot: s.num, Digest: s.table.Digest, Term: s.term})
		}
	}
}

// onHeld answers a member that waits for the end of a take. A member may still have an old copy after
// that. For example, the last owner made it a backup and crashed, and this node heard of it only later.
func (s *Slot) onHeld(from Member, m *Message, now time.Duration, out *Out) {
	if !s.Safe() || s.table.Digest != m.Digest || !slices.Contains(s.table.Members, from) {
		return
	}
	if m.Term.held() {
		s.retake(now, out)
		return
	}
	s.sendDone([]Member{from}, out)
}

// takeAnew makes the owner take its own slot, if a write waits for a dropped backup. That backup may return with its
// copy, and this node may fail. So the write is confirmed only at the end of the take, when the new backups have it in
// a later term. Reads of the write's key wait for the take, so it begins only when it need not wait for a lease.
func (s *Slot) takeAnew(now time.Duration, out *Out) {
	if !s.active || !s.waitsForDropped() || now < s.barred() {
		return
	}
	s.deactivate(out)
	s.freeze()
	s.forgetBackups(now, out)
	s.startTake(now, out)
}

// retake starts again, because a member has a copy that this node has not seen.
func (s *Slot) retake(now time.Duration, out *Out) {
	if s.active {
		s.deactivate(out)
	}
	s.Thaw()
	s.sync = nil
	s.startTake(now, out)
}
