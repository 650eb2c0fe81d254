package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// While a process was stopped, other members may have served its slots. Then its copies may hold
// entries that were overwritten or deleted. So a process that goes on keeps its last table until all
// members have answered or are gone. If one has dropped it or is gone, it drops its copies. The
// remaining members cannot say what a departed member did, because they may have been stopped too.
//
// Meanwhile nobody may get an old copy from it:
//
//   - Members that have dropped it do not let it into their tables before it knows what it missed.
//   - Members that have dropped their own copies count that in Record.Resets. So their table has a
//     new digest, and they ignore messages for the old one.

// stop is a stop of the process, while the members are being asked what it missed.
type stop struct {
	number        uint64 // 0: there was none
	over          bool   // every member has answered or is gone
	witnessed     bool   // a member has answered that is not catching up itself
	since, lasted time.Duration
}

// Stopped notes that the process was stopped. Each stop has another number.
func (r *Roster) Stopped(number uint64, since, now time.Duration) {
	if r.stop.number == 0 {
		r.stop.since = since
	}
	r.stop.number, r.stop.over, r.stop.lasted = number, false, now-r.stop.since
	r.stop.witnessed = false
	for _, o := range r.others { // what they have sent meanwhile is not read yet
		o.silent = 0
	}
}

// Unmet lists the members that may have served slots and that this node has not met yet. Those that only
// others have named are left out.
func (r *Roster) Unmet() (list []protocol.Member) {
	for id, o := range r.others {
		if o.InTable() && !o.met && o.firsthand {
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

// goOn ends a stop that is over. The next table has to follow at once.
func (r *Roster) goOn() {
	if r.outdated() {
		r.self.Resets++
		r.out.Forget, r.out.TellState, r.out.Spread = true, true, true
		r.nextTable.wanted, r.nextTable.anew = true, true
	}
	r.stop = stop{}
}

// stoppedLong reports whether the node is catching up after a stop in which others may have dropped it.
func (r *Roster) stoppedLong() bool { return r.stop.lasted >= timing.OwnOf(r.self.Failover).Dropped }

// outdated reports whether members may have served slots without this node.
func (r *Roster) outdated() bool {
	if !r.stoppedLong() {
		return false
	}
	gone := func(m protocol.Member) bool { return m != r.self.ID && r.others[m] == nil }
	return r.nextTable.replaced || slices.ContainsFunc(r.table.Active, gone)
}
