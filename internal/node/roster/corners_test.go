package roster

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
)

// corners are orders of events that no schedule of the search has. Each reports whether node a does what is right, and
// has the name of the mistake that it finds.
var corners = map[string]func(w *world, a *process) bool{
	"drops-within-quorum-lease": func(w *world, a *process) bool {
		a.Pinged(w.now, 'b', codec.Ping{For: 15 * beat}) // b still has the times of a longer Failover
		w.enter(".p.")
		beats := 0
		for ; a.others['b'] != nil; beats++ {
			w.step()
		}
		return beats >= 15 && beats < patienceBeats
	},
	"resuming-member-is-heir": func(w *world, a *process) bool {
		resumed := w.now + time.Minute
		a.Stopped(1, w.now, resumed)
		a.Refused(resumed, 'b')
		hadHeir := a.judgeCopies() == keepCopies
		a.Met(resumed, w.nodes[2].Self(), Terms{Known: true, Served: true, Behind: true}, true, true)
		return hadHeir && a.judgeCopies() == dropCopies
	},
	"ignores-earlier-awaited": func(w *world, a *process) bool {
		a.Stopped(1, w.now, w.now+time.Minute)
		for _, i := range []int{3, 4} { // they were lost before the pause, and may have been back since
			a.OthersLost([]Loss{{ID: idOf(i), At: w.now - beat, Patience: time.Second}})
		}
		return a.judgeCopies() == holdCopies
	},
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
