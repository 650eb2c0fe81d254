package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A wave is a group of nodes that become active or begin to leave at the same time. Their messages arrive one by
// one, and each would cause a new table that moves slots. So the table keeps these nodes in their old states until
// all have changed, as if their messages were late. Any other change of the table's members ends that wait, so a
// failover never waits for a wave.

// WaveWait returns how long the next table waits for all nodes that join or leave together. It grows with their number,
// because more nodes exchange more messages.
func WaveWait(nodes int) time.Duration {
	return min(2*time.Second+time.Duration(nodes)*time.Second/2, 10*time.Second)
}

// wave is a group of nodes that join or leave together. The next table waits for all of them, so that slots move only once.
//
// Invariant: a member is deferred only while the table waits for it to turn active.
type wave struct {
	members *Directory

	steps map[protocol.Member]State // each node's next state, or empty if there is no wave; not modified after begin
	until time.Duration
	over  bool
}

// ExpectWave holds the next table back until the nodes in steps have all become Active or Leaving, as steps says. The
// wait also ends after WaveWait, or at any other change of the table's members. ExpectWave does nothing if another wave
// or table is pending, or this node is resuming from an absence.
func (r *Roster) ExpectWave(now time.Duration, steps map[protocol.Member]State) {
	if !r.AwaitsWave() && !r.next.wanted && !r.Pause.isResuming() {
		r.wave.begin(now, steps)
	}
}

// AwaitsWave reports whether the next table waits for a group of nodes that join or leave together.
func (r *Roster) AwaitsWave() bool { return len(r.wave.steps) > 0 }

// GiveUpWave stops the next table from waiting for the remaining nodes that were passed to ExpectWave.
func (r *Roster) GiveUpWave() { r.wave.giveUp() }

// finishWave lets the state changes of the nodes that join or leave together into the next table, once
// the wait for them is over.
func (r *Roster) finishWave() {
	if !r.AwaitsWave() || !r.wave.isOver() && !r.changesWithoutWave() {
		return
	}
	isFirstTable := r.wave.steps[r.Members.self.ID] == Active
	r.wave.end()
	var answeredAt time.Duration
	for _, o := range r.Members.others {
		answeredAt = max(answeredAt, o.lease.answeredAt)
	}
	for _, o := range r.Members.others {
		if o.standing == deferred {
			r.Quorum.noteAdmission(o, answeredAt+1) // only later answers to pings can make the member a voter
			o.known = isFirstTable
			r.admit(o)
		}
	}
	r.changed()
}

func (r *Roster) changesWithoutWave() bool {
	if r.next.anew || r.Members.self.Together {
		return true
	}
	return r.next.wanted && r.newTable().MembersDigest != r.Members.table.MembersDigest
}

func (w *wave) begin(now time.Duration, steps map[protocol.Member]State) {
	w.steps, w.until, w.over = make(map[protocol.Member]State), now+WaveWait(len(steps)), false
	for id, to := range steps {
		joins := to == Active && !slices.Contains(w.members.table.Members, id)
		leaves := to == Leaving && slices.Contains(w.members.table.Active, id)
		if joins || leaves {
			w.steps[id] = to
		}
	}
}

func (w *wave) tick(now time.Duration) { w.over = w.over || now >= w.until }
func (w *wave) giveUp()                { w.over = true }
func (w *wave) end()                   { w.steps = nil }

// before returns rec as the routing table sees it. A node of the pending wave keeps its previous state until the wave ends.
func (w *wave) before(rec *Record) *Record {
	to, inWave := w.steps[rec.ID]
	if !inWave || rec.State != to {
		return rec
	}
	earlier := *rec
	earlier.State = to - 1
	return &earlier
}

// defers reports whether the admission of o, which has just sent its Terms, waits for the other nodes that join with it.
// That requires that neither o nor this node can begin to serve meanwhile, because the Terms would then no longer be true.
func (w *wave) defers(o *other, mine, theirs Terms) bool {
	isNew := !theirs.Served && o.merge != mergeDue && theirs.Drops == 0
	staysTrue := mine.Served || w.steps[w.members.self.ID] == Active
	return w.steps[o.ID] == Active && isNew && staysTrue
}

// expireTerms is called after a pause of this node. It ends the wait for the wave, and forgets the Terms of the members
// whose admission was deferred, because they may have served meanwhile.
func (w *wave) expireTerms() {
	w.giveUp()
	for _, o := range w.members.others {
		o.on(termsExpired)
	}
}

func (w *wave) isOver() bool {
	for id, to := range w.steps {
		if !w.hasStepped(id, to) {
			return w.over
		}
	}
	return true
}

func (w *wave) hasStepped(id protocol.Member, to State) bool {
	if id == w.members.self.ID {
		return w.members.self.State >= to
	}
	o := w.members.others[id]
	if o == nil {
		return w.members.gone[id] != nil
	}
	return o.State >= to && (o.standing >= deferred || !w.members.self.InTable())
}
