package sim

import (
	"slices"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

type verb struct {
	form string
	do   func(*world, step)
}

// verbs are the steps of a plan. A form is a pattern of the sorted arguments: d is a duration, h a host, n a number and
// w a word. Only the first start, wait, committed and reboot take time. The others go on beside the next steps.
// calls_test.go adds the steps of written plans.
var verbs = map[string]verb{
	"wait":      {"d", (*world).wait},
	"committed": {"h", onProcesses((*world).awaitCommit)}, // so that the next step hits a Change after its commit

	"start":    {"h+", (*world).startMembers},
	"client":   {"h+", (*world).startClients},
	"move":     {"h+", (*world).move}, // starts with another address
	"leave":    {"h+", onProcesses((*world).leave)},
	"kill":     {"h+", onProcesses(func(w *world, p *process) { w.kill(p, crash) })},
	"poweroff": {"h+", onProcesses(func(w *world, p *process) { w.kill(p, powerLoss) })},
	"roll":     {"h+", (*world).roll},
	"replace":  {"(hh)+", (*world).replace},
	"swap":     {"(hh)+", (*world).swap},
	"reboot":   {"d", (*world).reboot},

	"pause":  {"h+", onProcesses((*world).pause)},
	"starve": {"dh+", (*world).starve},
	"resume": {"h+", onProcesses((*world).resume)},
	"clock":  {"dh", (*world).jumpClock},

	"partition": {"d?h+w*", (*world).partition}, // from all others; with a duration, it comes and goes that often
	"cut":       {"hhw*", (*world).cutLink},
	"slow":      {"dh+", (*world).slowLinks},
	"lose":      {"h+n", (*world).losePackets},  // so many in a hundred
	"reset":     {"dhh", (*world).resetStreams}, // that often
	"forget":    {"hh", (*world).forgetStreams},
	"heal":      {"h*", (*world).healLinks}, // ends the network's faults that name just these hosts in this order, or all
}

func onProcesses(do func(*world, *process)) func(*world, step) {
	return func(w *world, s step) {
		for _, p := range w.runningOn(s.hosts...) {
			do(w, p)
		}
	}
}

// wait makes the callers busy shortly before the next step.
func (w *world) wait(s step) {
	lead := min(s.time, 400*time.Millisecond)
	time.Sleep(s.time - lead)
	w.stir()
	time.Sleep(lead)
}

func (w *world) awaitCommit(p *process) {
	select {
	case <-p.committed:
	case <-time.After(2 * time.Second):
	}
}

func (w *world) startMembers(s step) {
	for _, name := range s.hosts {
		w.start(w.host(name, false), false)
	}
}

func (w *world) startClients(s step) {
	for _, name := range s.hosts {
		w.start(w.host(name, true), false)
	}
}

func (w *world) move(s step) {
	for _, name := range s.hosts {
		w.start(w.host(name, false), true)
	}
}

// roll restarts one node after the other.
func (w *world) roll(s step) {
	w.deploys.Go(func() {
		for _, name := range s.hosts {
			for _, p := range w.runningOn(name) {
				w.leave(p)
				<-w.start(p.host, false).started
			}
		}
	})
}

// replace takes pairs of an old host and a new one. The old node leaves when the new one serves.
func (w *world) replace(s step) {
	w.deploys.Go(func() {
		for pair := range slices.Chunk(s.hosts, 2) {
			<-w.start(w.host(pair[1], false), false).started
			for _, p := range w.runningOn(pair[0]) {
				w.leave(p)
				<-p.ended
			}
		}
	})
}

// swap is replace for all pairs at once.
func (w *world) swap(s step) {
	w.deploys.Go(func() {
		var fresh, old []*process
		for pair := range slices.Chunk(s.hosts, 2) {
			old = append(old, w.runningOn(pair[0])...)
			fresh = append(fresh, w.start(w.host(pair[1], false), false))
		}
		for _, p := range fresh {
			<-p.started
		}
		for _, p := range old {
			w.leave(p)
		}
	})
}

// reboot stops all members together, and starts them again after a while.
func (w *world) reboot(s step) {
	members := w.members()
	saves := w.with("disk") && len(members) == len(w.memberHosts()) && w.isWhole()
	stop := w.begin(incident{kind: stopOfAll, saved: saves})
	for _, p := range members {
		w.resume(p)
		w.leave(p)
	}
	for _, p := range members {
		<-p.ended
	}
	time.Sleep(s.time)
	for _, p := range members {
		w.start(p.host, false)
	}
	w.locked(func() { stop.untilWhole = true })
}

// starve lets processes run only for moments, with pauses of up to the duration, until they are resumed.
func (w *world) starve(s step) {
	for _, p := range w.runningOn(s.hosts...) {
		w.pause(p)
		r := w.random()
		var pause *incident
		w.locked(func() { pause = p.pause })
		w.tasks.Go(func() {
			for goesOn := pause != nil; goesOn; {
				time.Sleep(harness.Between(r, s.time/4, s.time))
				w.setFrozen(p, pause, false)
				time.Sleep(harness.Between(r, 10*time.Millisecond, 100*time.Millisecond))
				goesOn = w.setFrozen(p, pause, true)
			}
		})
	}
}

func (w *world) jumpClock(s step) {
	for _, p := range w.runningOn(s.hosts...) {
		w.begin(incident{kind: wrongClock})
		p.host.JumpClock(s.time)
	}
}
