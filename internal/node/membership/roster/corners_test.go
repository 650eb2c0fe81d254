//go:build long

package roster

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
)

// corners are orders of events that no schedule of the search has. Each reports whether node a does what is right, and
// has the name of the mistake that it finds.
var corners = map[string]func(w *world, a *process) bool{
	"drops-within-quorum-lease": func(w *world, a *process) bool {
		a.Quorum.Pinged(w.now, 'b', codec.Ping{For: 15 * beat}) // b still has the times of a longer Failover
		w.enter(".p.")
		beats := 0
		for ; a.Members.others['b'] != nil; beats++ {
			w.step()
		}
		return beats >= 15 && beats < patienceBeats
	},
	"resuming-member-is-heir": func(w *world, a *process) bool {
		resumed := w.now + time.Minute
		a.Paused(1, w.now, resumed)
		a.Refused(resumed, 'b')
		a.Inquiry.end(&a.out)
		keptAtFirst := judge(a.Pause.facts(a.Inquiry.open)).verdict == keepCopies
		a.Met(resumed, w.nodes[2].Self(), Terms{Known: true, Served: true, Behind: true}, true, true)
		return keptAtFirst && judge(a.Pause.facts(a.Inquiry.open)).verdict == dropCopies
	},
	"paused-member-is-heir": func(w *world, a *process) bool {
		c, resumed := &w.nodes[2], w.now+time.Minute
		c.Paused(1, w.now, resumed) // it has caught up before a asks it
		a.Paused(1, w.now, resumed)
		a.Refused(resumed, 'b')
		a.OthersLost(c.Losses.Report())
		a.Inquiry.end(&a.out)
		return judge(a.Pause.facts(a.Inquiry.open)).verdict == dropCopies
	},
	"ignores-unheard-member": func(w *world, a *process) bool {
		resumed := w.now + time.Minute
		a.Paused(1, w.now, resumed)
		a.Heard(resumed, FromOthers, Record{Speaks: codec.Protocol, ID: 'd', Name: "d", State: Active})
		a.Refused(resumed, 'b') // b and d may have had the only copies of a write
		a.Inquiry.end(&a.out)
		return judge(a.Pause.facts(a.Inquiry.open)).verdict == holdCopies
	},
	"leaver-may-have-served": func(w *world, a *process) bool {
		resumed := w.now + time.Minute
		for _, i := range []int{1, 2} {
			w.nodes[i].Advance(Leaving)
			w.tellState(i, 0)
		}
		a.Paused(1, w.now, resumed)
		a.Refused(resumed, 'b') // the goodbyes are lost
		a.Refused(resumed, 'c')
		a.Inquiry.end(&a.out)
		return judge(a.Pause.facts(a.Inquiry.open)).verdict == keepCopies
	},
	"inquiry-never-ends": func(w *world, a *process) bool {
		a.loseBothUnseen(w.now + time.Minute)
		beats := 0
		for ; a.Effects(false).Table == nil && beats <= patienceBeats; beats++ { // the lookup never ends
			a.Beat(w.now+time.Minute, beat, true, nil)
		}
		return beats == patienceBeats
	},
	"unnoticed-pause-is-witness": func(w *world, a *process) bool {
		a.Refused(w.now, 'b')
		a.Refused(w.now+time.Minute, 'c') // a alone is a quorum of these two
		return a.Effects(false).LookUp
	},
	"inquiry-ends-before-seat": func(w *world, a *process) bool {
		now, d := w.now+time.Minute, Record{Speaks: codec.Protocol, ID: 'd', Name: "d", State: Active}
		a.loseBothUnseen(now)
		a.Met(now, d, Terms{Served: true, Behind: true}, true, false)
		a.Inquiry.Asked('d', a.Inquiry.round, true)
		a.Inquiry.LookedUp(a.Inquiry.round, true)
		waited := a.Effects(false).Table == nil
		a.Met(now, d, Terms{Served: true}, true, false)
		return waited && a.Effects(false).Table != nil
	},
	"asks-no-joiners": func(w *world, a *process) bool {
		a.Heard(w.now, FromItself, Record{Speaks: codec.Protocol, ID: 'd', Name: "d", State: Joining})
		a.loseBothUnseen(w.now + time.Minute)
		return slices.Contains(a.Effects(false).Ask, 'd')
	},
	"table-for-each-joiner": func(w *world, a *process) bool {
		w.beginWave()
		waited := a.members.size() == 3
		w.enter(".....")
		w.step()
		return waited && a.members.size() == 5
	},
	"failover-waits-for-wave": func(w *world, a *process) bool {
		w.beginWave()
		w.enter(".x..")
		w.step()
		return !a.members.has(1) && !a.AwaitsWave()
	},
	"wave-never-ends": func(w *world, a *process) bool {
		w.beginWave()
		for range WaveWait(2) / beat {
			w.step()
		}
		return a.members.has(3)
	},
	"wave-outlasts-pause": func(w *world, a *process) bool {
		w.beginWave()
		a.Paused(1, w.now, w.now+time.Minute)
		return len(a.Effects(false).Meet) == 1
	},
	"serving-member-waits-for-wave": func(w *world, a *process) bool {
		w.beginWave()
		a.Met(w.now, w.nodes[3].Self(), Terms{Served: true}, true, false)
		table := a.Effects(false).Table
		return table != nil && table.Anew
	},
	"ignores-earlier-awaited": func(w *world, a *process) bool {
		a.Paused(1, w.now, w.now+time.Minute)
		for _, i := range []int{3, 4} { // they were lost before the pause, and may have been back since
			a.OthersLost([]Loss{{ID: idOf(i), At: w.now - beat, WaitLeft: time.Second}})
		}
		return judge(a.Pause.facts(a.Inquiry.open)).verdict == holdCopies
	},
}

// loseBothUnseen lets node a find the ports of its two members closed, long after their last answers.
func (a *process) loseBothUnseen(now time.Duration) {
	a.Refused(now, 'b')
	a.Refused(now, 'c')
}

// beginWave lets the first of two joiners turn active.
func (w *world) beginWave() {
	w.wave = true
	w.joiners = 2
	w.enter("....")
	w.step()
}

func passesCorner(name string) bool {
	w := newWorld(&bounds{founders: 3, backups: 1})
	return corners[name](w, &w.nodes[0])
}

func TestCorners(t *testing.T) {
	for name := range corners {
		if !passesCorner(name) {
			t.Errorf("the roster has the mistake %s", name)
		}
	}
}
