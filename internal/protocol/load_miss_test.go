//go:build long

package protocol

import (
	"testing"

	"github.com/peercache/peercache/cache"
)

// The search does not demand that a miss is remembered. This test does, at one owner whose loaders find nothing.
// It tries all orders of these events:
// a reader waits (w), one only asks (a), a loader ends (e), and a tag is invalidated (t).
func TestNoMissIsOlderThanAnInvalidation(t *testing.T) {
	var try func(events string)
	try = func(events string) {
		if len(events) == 6 {
			checkMisses(t, events)
			return
		}
		for _, next := range "waet" {
			try(events + string(next))
		}
	}
	try("w")
}

// checkMisses measures time by the number of invalidations.
func checkMisses(t *testing.T, events string) {
	n := serving(t, nil)
	arrived, queried := map[Call]int{}, map[uint64]int{}
	var running, ended uint64 // turns
	invalidations := 0
	for i, event := range events {
		var out Out
		switch {
		case event == 'w', event == 'a':
			g := loadBy(Call(i+1), 1)
			g.Wait, arrived[g.Call] = event == 'w', invalidations
			n.slot.Get(g, now, &out)
		case event == 't':
			invalidations++
			n.gen.Raise(doInvalidate.scope(), Generation{})
		case running != 0:
			ended, running = running, 0
			n.ends(ended, Loaded{Missing: true, Recall: later}, &out)
		}
		for _, a := range out.Answers {
			switch {
			case a.Status == YourTurn && ended != 0 && queried[ended] == invalidations:
				t.Fatalf("%s: the miss is not remembered", events[:i+1])
			case a.Status == YourTurn:
				running, queried[a.Turn] = a.Turn, invalidations
			case a.Status == Missing && queried[ended] < arrived[a.Call]:
				t.Fatalf("%s: a reader gets an outdated miss", events[:i+1])
			case a.Status == Loading && a.Turn != 0 && queried[a.Turn] < arrived[a.Call]:
				t.Fatalf("%s: a reader may share an outdated miss", events[:i+1])
			}
		}
		if e, _ := n.mem.Peek(ref, cache.Owned); ended != 0 && !e.Tombstone {
			t.Fatalf("%s: the tombstone is gone", events[:i+1])
		}
	}
}
