package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// While a process was stopped, other members may have served its slots. So a process that goes on keeps its last
// table until all members have answered or are gone. If one has dropped it, the slots are taken again, and its
// copies are merged as after a partition. unmerged.go says when that is not safe.
//
// Meanwhile nobody may get an old copy from it:
//
//   - Members that have dropped it do not let it into their tables before it knows what it missed.
//   - Members that have found their own copies outdated count that in Record.Resets. So their table has a
//     new digest, and they ignore messages for the old one.

// stop is a stop of the process, until the copies from before it are current, merged or dropped.
type stop struct {
	number        uint64 // 0: the node knows what it missed
	over          bool   // every member has answered or is gone
	witnessed     bool   // a member has answered that is not catching up itself
	bypassed      bool   // the merge has yet to begin, see Roster.bypassed
	merging       bool   // others have served without this node, and some of its copies are not merged yet
	withdrawn     bool   // see withdrawTable
	since, lasted time.Duration
	seats                           // of the table before the stop
	completeAt    time.Duration     // when all these members had last answered
	awaited       []protocol.Member // when the stop began
	leaving       []protocol.Member // the same
}

// Stopped notes that the process was stopped. Each stop has another number.
func (r *Roster) Stopped(number uint64, since, now time.Duration) {
	if !r.isResuming() {
		r.beginStop(since)
	}
	r.stop.since = min(r.stop.since, since) // a meeting may come before the watchdog runs
	r.stop.number, r.stop.over, r.stop.lasted = number, false, now-r.stop.since
	r.stop.witnessed = false
	r.meetWaveAgain()
	r.lateFor = r.table.Times.Calm()
	for _, o := range r.others { // what they have sent meanwhile is not read yet
		o.silent = 0
	}
	if r.stoppedLong() {
		r.absentAt = now
	}
	if r.stoppedLong() && r.AwaitsAny() { // that member may have come back and left
		r.inquire(since, false)
	}
}

// bypassed notes that a member has gone on without this node, which had kept it in its table. So this node was paused,
// starved or in a minority. Its copies wait for their merge in each case, but only a pause can make it drop them.
func (r *Roster) bypassed(now time.Duration) {
	r.nextTable.resume.Bypassed = true
	if r.isPatient() && !r.isResuming() {
		r.beginStop(now)
		r.stop.bypassed = true
	}
}

func (r *Roster) beginStop(since time.Duration) {
	r.stop = stop{since: since, seats: r.seats, completeAt: since}
	for _, o := range r.seats.members {
		r.stop.completeAt = min(r.stop.completeAt, o.answeredAt)
		if !slices.Contains(r.table.Active, o.ID) {
			r.stop.leaving = append(r.stop.leaving, o.ID)
		}
	}
	for id := range r.absent {
		if r.IsAwaited(id) {
			r.stop.awaited = append(r.stop.awaited, id)
		}
	}
}

// Unmet lists the members that may have served slots and that this node has not met yet. Joiners count, because they may
// have turned active meanwhile. Those that only others have named are left out.
func (r *Roster) Unmet() (list []protocol.Member) {
	for id, o := range r.others {
		if (o.InTable() || r.self.InTable()) && !o.met && o.firsthand {
			list = append(list, id)
		}
	}
	return list
}

// CaughtUp notes that every member has answered or is gone since the stop of that number.
// It does nothing if the process was stopped again.
func (r *Roster) CaughtUp(number uint64) {
	if r.stop.number == number {
		r.stop.over = true
	}
}

// Behind reports whether this node may not serve yet after a stop.
func (r *Roster) Behind() bool { return r.stop.number != 0 }

func (r *Roster) isResuming() bool { return r.Behind() || r.stop.bypassed || r.stop.merging }

// goOn acts on the verdict about the copies from before a stop, and reports whether the slots may get the next table.
// That table has to follow at once.
func (r *Roster) goOn() bool {
	if !r.isResuming() {
		return !r.inquiry.open
	}
	if r.Behind() && !r.stop.over {
		return false
	}
	verdict := r.judgeCopies()
	if verdict == holdCopies {
		r.withdrawTable()
		return false
	}
	r.stop.withdrawn = false
	replaced := r.nextTable.replaced && (r.stoppedLong() || r.isPatient())
	outdated := r.stop.bypassed || r.Behind() && (replaced || verdict == dropCopies)
	if outdated {
		r.stop.merging = true
		r.nextTable.resume.Unmerged = true
	}
	if outdated || verdict == dropCopies {
		r.askForTakes()
	}
	r.stop.number = 0
	r.stop.bypassed = false
	if verdict == dropCopies {
		r.dropUnmerged()
	}
	if !r.stop.merging {
		r.stop = stop{}
	}
	return true
}

// withdrawTable keeps the others from reaching the table in which this node has offered its copies. They would reach it by
// dropping the new members that this node has only heard of since.
func (r *Roster) withdrawTable() {
	if r.stop.merging && !r.stop.withdrawn && r.unheardMayHoldAll() {
		r.stop.withdrawn = true
		r.askForTakes()
	}
}

// askForTakes makes all members take their slots again. One that has never dropped this node has no other reason to.
func (r *Roster) askForTakes() {
	r.self.Resets++
	r.out.TellState, r.out.Spread = true, true
	r.nextTable.wanted, r.nextTable.anew = true, true
}

func (r *Roster) dropUnmerged() {
	r.stop.merging = false
	r.out.Forget = true
	r.nextTable.resume.Drop = true
	r.nextTable.resume.BesideOlder = r.pausedBesideOlder()
}

// stoppedLong reports whether the node is catching up after a stop in which others may have dropped it.
func (r *Roster) stoppedLong() bool { return r.stop.lasted >= timing.OwnOf(r.self.Failover).Dropped }
