//go:build long

package roster

import (
	"cmp"
	"time"

	"github.com/peercache/peercache/internal/timing"
)

// The slots of the search stand in for package protocol. A take or a sync is one step. An owner confirms one write after
// each, as soon as it may. Any two writes may be of the same key or of different keys, so a copy is a set of writes.

// writeSet has a bit for each confirmed write of a slot. Later writes have higher bits.
type writeSet uint64

// contents is what a copy holds.
type contents struct {
	values writeSet
	known  writeSet      // values, and those that were dropped: a floor keeps out what they had overwritten
	missed writeSet      // confirmed while some of the values were on a paused node
	began  time.Duration // when it was empty

	isForgotten bool // others have overwritten some of the values a day ago, so no merge removes those
}

// isOutdated reports whether a copy lacks a write that is later than one of its values.
func (c contents) isOutdated(confirmed writeSet) bool {
	oldest := c.values & -c.values
	return oldest != 0 && confirmed&^c.known > oldest
}

// replica is one node's state of a slot.
type replica struct {
	contents
	term     int // 0: it has no copy
	unmerged bool

	owner   int // by its table
	holders nodeSet
	active  bool // it has taken the slot
	synced  bool // and the backups have its copy
	wrote   bool // in this term
	lost    bool // a holder of the last term was dropped
	movedIn uint64
}

type slot struct {
	ring      []int // the first members in this order hold the slot
	at        [mostNodes]replica
	terms     int
	confirmed writeSet
}

// newSlots returns a slot for each choice of an owner and a first backup.
func newSlots(nodes int) (slots []slot) {
	for owner := range nodes {
		for first := range nodes - 1 {
			ring := []int{owner}
			for k := range nodes - 1 {
				distance := 1 + (first+k)%(nodes-1)
				ring = append(ring, (owner+distance)%nodes)
			}
			slots = append(slots, slot{ring: ring})
		}
	}
	return slots
}

func (s *slot) place(members nodeSet, backups int) (owner int, holders nodeSet) {
	owner = -1
	for _, i := range s.ring {
		if holders == 0 && members.has(i) {
			owner = i
		}
		if members.has(i) && holders.size() <= backups {
			holders.add(i)
		}
	}
	return owner, holders
}

func (w *world) switchSlots(i int, t *Table) {
	if t.Anew {
		w.nodes[i].anewAt = w.now
	}
	for k := range w.slots {
		r := &w.slots[k].at[i]
		if t.Resume.Unmerged {
			r.unmerged = r.term != 0
		}
		if t.Resume.Drop && r.unmerged {
			*r = replica{contents: contents{known: r.known}}
		}
		owner, holders := w.slots[k].place(w.nodes[i].active, t.Backups)
		concerned := t.Anew && (t.Returns == nil || r.movedIn > t.Returns.Since || holders&setOf(t.Returns.Members) != 0)
		moves := owner != r.owner || holders != r.holders || owner == i && !r.synced || concerned
		if moves {
			r.movedIn = t.Number
		} else if t.Anew && owner == i {
			w.checkSpared(&w.slots[k], setOf(t.Returns.Members))
		}
		r.active = r.active && owner == i && !(t.Anew && moves)
		r.synced = r.synced && r.active && holders == r.holders
		r.lost = r.active && (r.lost || r.holders&^w.nodes[i].members != 0)
		r.owner = owner
		r.holders = holders
	}
}

func (w *world) checkSpared(s *slot, returned nodeSet) {
	for j := range returned.all() {
		if s.at[j].term != 0 {
			w.fail(sparedCopy)
		}
	}
}

// forgetWrites marks the copies with a value that a confirmed write may have replaced.
func (s *slot) forgetWrites() {
	for i := range s.at {
		if r := &s.at[i]; r.isOutdated(s.confirmed) {
			r.isForgotten = true
		}
	}
}

func (w *world) hasUnmerged(i int) bool {
	for k := range w.slots {
		if w.slots[k].at[i].unmerged {
			return true
		}
	}
	return false
}

func (w *world) isTaking(i int) bool {
	for k := range w.slots {
		if r := &w.slots[k].at[i]; r.owner == i && !r.synced {
			return true
		}
	}
	return false
}

// writeSlots lets a node take, sync and write its slots. A merge takes a beat, so that a fault can come before it.
func (w *world) writeSlots(i int) {
	n := &w.nodes[i]
	reached := w.linked(i)
	reached.add(i)
	var agreeing nodeSet
	mayTake := w.now > n.anewAt
	for j := range (reached & n.members).all() {
		if t := w.nodes[j].Members.table; t.Digest == n.Members.table.Digest {
			agreeing.add(j)
			mayTake = mayTake && w.now >= t.Barred
		}
	}
	mayServe := w.mayServe(i)
	for k := range w.slots {
		s := &w.slots[k]
		r := &s.at[i]
		if r.owner != i {
			continue
		}
		for j := range (agreeing &^ r.holders).all() { // it is no stranger if it has never served, but it reports its old copy
			if r.synced && s.at[j].unmerged && !w.nodes[j].served {
				r.active, r.synced = false, false
			}
		}
		if !r.active && mayTake && agreeing == n.members {
			s.merge(i, n.members, w.now)
			n.served = true
		}
		// With the fence, all members hear of a lost backup. Its lease ends no sooner than that of the quorum.
		awaitsAll := w.fence > 0 && r.lost && (agreeing != n.members || w.now < n.Members.table.Barred)
		if r.active && !r.synced && !awaitsAll {
			s.sync(i, n.members, agreeing)
		}
		if r.synced && !r.wrote && mayServe && s.backupsAccept(i, reached) {
			w.confirm(s, i)
		}
	}
}

// sync replaces the backups of a slot that is served.
func (s *slot) sync(owner int, members, agreeing nodeSet) {
	asked := s.at[owner].holders
	for j := range members.all() {
		if s.at[j].term == s.at[owner].term {
			asked.add(j)
		}
	}
	if asked&^agreeing == 0 {
		s.merge(owner, asked, 0)
	}
}

// merge makes one copy of those of the givers. The holders get it, and the others are freed.
func (s *slot) merge(owner int, donors nodeSet, now time.Duration) {
	var merged contents
	for j := range donors.all() {
		r := &s.at[j]
		merged.values |= r.values
		merged.known |= r.known
		merged.missed |= r.missed
		merged.isForgotten = merged.isForgotten || r.isForgotten
		merged.began = earliest(merged.began, r.began)
		*r = replica{owner: r.owner, holders: r.holders, movedIn: r.movedIn}
	}
	merged.began = cmp.Or(merged.began, now)
	s.terms++
	for j := range s.at[owner].holders.all() {
		s.at[j].contents = merged
		s.at[j].term = s.terms
	}
	s.at[owner].active = true
	s.at[owner].synced = true
}

func (s *slot) backupsAccept(owner int, reached nodeSet) bool {
	for j := range s.at[owner].holders.all() {
		if !reached.has(j) || s.at[j].owner != owner || s.at[j].term != s.at[owner].term {
			return false
		}
	}
	return true
}

func (w *world) confirm(s *slot, owner int) {
	write := s.confirmed + 1
	s.confirmed |= write
	s.at[owner].wrote = true
	for j := range s.at[owner].holders.all() {
		s.at[j].values |= write
		s.at[j].known |= write
	}
	for j := range w.those(paused).all() {
		willNotice := w.now-w.nodes[j].ranAt >= timing.OwnOf(0).Awake
		if willNotice && s.at[j].values != 0 && w.nodes[j].members.has(owner) {
			s.at[j].missed |= write
		}
	}
}

func (w *world) readSlots(i int) {
	if !w.mayServe(i) {
		return
	}
	for k := range w.slots {
		if s := &w.slots[k]; s.at[i].active {
			w.checkRead(s.at[i].contents, s.confirmed, w.nodes[i].awaitsSince)
		}
	}
}
