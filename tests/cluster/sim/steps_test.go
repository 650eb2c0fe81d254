package sim

import (
	"runtime/debug"
	"slices"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func (w *world) playStep(s step) {
	if inject, ok := s.form.does.(fault); ok {
		inject(w, s)
		return
	}
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case misfit:
			w.fail("a step fits its plan", "%s: %s", s.text, cause)
		default:
			w.fail("no step panics", "%s: %v\n%s", s.text, cause, debug.Stack())
		}
	}()
	if err := s.form.does.(task)(w, s); err != nil {
		w.fail(expected, "at %v, %s: %v", w.now(), s.text, err)
	}
}

func killBy(end func(*world, *process)) fault {
	return func(w *world, s step) {
		for _, p := range w.runningOn(s.hosts...) {
			w.locked(func() { p.staysListed = s.has("listed") })
			end(w, p)
		}
	}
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
		w.start(w.host(name, false), s.has("new-address"))
	}
}

func (w *world) startClients(s step) {
	for _, name := range s.hosts {
		w.start(w.host(name, true), false)
	}
}

// roll restarts one node after the other.
func (w *world) roll(s step) {
	isHalted := w.watchHalt()
	w.deploys.Go(func() {
		for _, name := range s.hosts {
			if isHalted() {
				return
			}
			for _, p := range w.runningOn(name) {
				w.leave(p)
				<-w.start(p.host, false).started
			}
		}
	})
}

// replace takes pairs of an old host and a new one. The old node leaves when the new one serves.
func (w *world) replace(s step) {
	isHalted := w.watchHalt()
	w.deploys.Go(func() {
		for pair := range slices.Chunk(s.hosts, 2) {
			if isHalted() {
				return
			}
			<-w.start(w.host(pair[1], false), false).started
			if isHalted() {
				return
			}
			for _, p := range w.runningOn(pair[0]) {
				w.leave(p)
				<-p.ended
			}
		}
	})
}

func (w *world) replaceAtOnce(s step) {
	isHalted := w.watchHalt()
	w.deploys.Go(func() {
		var fresh, old []*process
		for pair := range slices.Chunk(s.hosts, 2) {
			old = append(old, w.runningOn(pair[0])...)
			fresh = append(fresh, w.start(w.host(pair[1], false), false))
		}
		for _, p := range fresh {
			<-p.started
		}
		if isHalted() {
			return
		}
		for _, p := range old {
			w.leave(p)
		}
	})
}

// watchHalt returns a function that reports whether the deploys were halted since.
func (w *world) watchHalt() func() bool {
	before := w.halts.Load()
	return func() bool { return w.halts.Load() != before }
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
		w.locked(func() {
			pause = p.pause
			if pause != nil {
				pause.unsteady = true
			}
		})
		w.tasks.Go(func() {
			for goesOn := pause != nil; goesOn; {
				time.Sleep(harness.Between(r, s.time/4, s.time))
				w.setFrozen(p, pause, false)
				time.Sleep(harness.Between(r, 10*time.Millisecond, 100*time.Millisecond))
				w.noteAnswers(p, pause)
				goesOn = w.setFrozen(p, pause, true)
			}
		})
	}
}
