package sim

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/tests/tools/harness"
)

// heldFrom is how far a clock must jump ahead, so that its nodes certainly hold their time back.
const heldFrom = 6 * time.Second

// jumpClock is a wrongClock, unless the clock jumps far ahead or is right again. Then noteClocks decides.
func (w *world) jumpClock(s step) {
	for _, p := range w.runningOn(s.hosts...) {
		w.locked(func() {
			h := p.host
			h.jumped += s.time
			if s.has("gradually") || h.jumped != 0 && h.jumped < heldFrom {
				w.noteWrongClock()
			}
			w.noteClocks()
		})
		if s.has("gradually") {
			harness.Drift(p.host.Host, p.Node, s.time)
		} else {
			p.host.JumpClock(s.time)
		}
	}
}

// noteClocks notes a wrongClock if right clocks do not outvote one that has jumped ahead. The caller holds mu.
func (w *world) noteClocks() {
	for _, p := range w.processes {
		if p.state <= leaving && p.host.jumped > 0 && !w.isOutvoted(p) {
			w.noteWrongClock()
		}
	}
}

// isOutvoted reports whether p is with two or more members whose clocks are right, and with fewer whose clocks are ahead.
func (w *world) isOutvoted(p *process) bool {
	hasTable := p.hasArrived.Load()
	if !hasTable && w.split != nil { // it may join either side
		return false
	}
	right, ahead := 0, 0
	for _, o := range w.processes {
		switch {
		case o.host.client || o.state > leaving:
		case o.host.jumped > 0:
			ahead++
		case o.state == serving && (!hasTable || p.lists(o)):
			right++
		}
	}
	return right >= 2 && right > ahead
}

// noteWrongClock is called with mu held. The harm of a wrong clock has no end, so one incident is enough.
func (w *world) noteWrongClock() {
	if !slices.ContainsFunc(w.incidents, func(i *incident) bool { return i.kind == wrongClock }) {
		w.note(incident{kind: wrongClock})
	}
}

func (w *world) suspend(p *process) error {
	p.suspension.Begin()
	w.pause(p)
	return nil
}

// wake ends a suspension. The application goes on after the node's first beat, because hits may be stale until then.
func (w *world) wake(p *process) error {
	p.suspension.End()
	p.proc.Thaw()
	p.stall.Resume()
	time.Sleep(timing.OwnOf(w.failover).Beat)
	w.resume(p)
	return nil
}
