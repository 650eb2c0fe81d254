package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// These steps stop and start members, and wait for that. They take the hosts in a random order, the step's duration
// apart, and skip hosts that the plan has never started.

// stopsWithin is what Docker allows.
const stopsWithin = 10 * time.Second

func (w *world) onHosts(s step, do func(*host) error) error {
	hosts := slices.DeleteFunc(w.memberHosts(), func(h *host) bool { return s.hosts != nil && !slices.Contains(s.hosts, h.Name()) })
	errs := make([]error, len(hosts))
	var calls sync.WaitGroup
	for i, place := range w.random().Perm(len(hosts)) {
		calls.Go(func() {
			time.Sleep(time.Duration(place) * s.time)
			errs[i] = do(hosts[i])
		})
	}
	calls.Wait()
	return errors.Join(errs...)
}

func (w *world) awaitStart(p *process) error {
	<-p.started
	if w.stateOf(p) == failed {
		return fmt.Errorf("%v has not started", p)
	}
	return nil
}

func (w *world) bootHosts(s step) error {
	return w.onHosts(s, func(h *host) error { return w.awaitStart(w.start(h, false)) })
}

// bootAndCheckFirst expects that the first node has all entries as soon as it serves, unless it needs a quorum.
func (w *world) bootAndCheckFirst(s step) error {
	workOf[*ledger](w) // fails here, and not in a goroutine
	var anyServes atomic.Bool
	return w.onHosts(s, func(h *host) error {
		p := w.start(h, false)
		if err := w.awaitStart(p); err != nil || w.fence > 0 || anyServes.Swap(true) {
			return err
		}
		return w.findsEntries(p, 0)
	})
}

// bootWithCrashes lets some processes die early, or when DataWait is over.
func (w *world) bootWithCrashes(s step) error {
	return w.onHosts(s, func(h *host) error {
		p := w.start(h, false)
		defer w.doom(p, oneOf(w.random(), time.Second, w.dataWait+time.Second))()
		return w.awaitStart(p)
	})
}

// doom may let a process die, at a step on the disk or shortly after a time.
func (w *world) doom(p *process, after time.Duration) (spare func()) {
	r := w.random()
	switch r.IntN(5) {
	case 0:
		var steps atomic.Int64
		steps.Store(1 + r.Int64N(24))
		return p.watchDisk(func(string) {
			if steps.Add(-1) == 0 {
				w.crash(p)
			}
		})
	case 1:
		timer := time.AfterFunc(after+harness.Between(r, 100*time.Microsecond, 2*time.Second), func() { w.crash(p) })
		return func() { timer.Stop() }
	}
	return func() {}
}

func (p *process) watchDisk(beforeStep func(string)) (stop func()) {
	p.beforeDiskStep.Store(&beforeStep)
	return func() { p.beforeDiskStep.Store(nil) }
}

// bootAndKillOthers boots the first host. The others are killed the duration after it has decided to merge its file.
func (w *world) bootAndKillOthers(s step) error {
	p, victims := w.start(w.host(s.hosts[0], false), false), w.runningOn(s.hosts[1:]...)
	defer p.watchDisk(func(step string) {
		if step != "remove entries" {
			return
		}
		for _, victim := range victims {
			time.AfterFunc(s.time, func() { w.crash(victim) })
		}
	})()
	return w.awaitStart(p)
}

func (w *world) stopHosts(s step) error {
	if s.has("under-writes") {
		defer w.keepWriting()()
	}
	if s.has("some-crash") {
		for _, p := range w.members() {
			defer w.doom(p, 0)()
		}
	}
	return w.onHosts(s, func(h *host) (err error) {
		for _, p := range w.runningOn(h.Name()) {
			w.leaveWithin(p, stopsWithin)
			<-p.ended
			if !s.has("may-fail") {
				err = p.leaveErr
			}
		}
		return err
	})
}

// keepWriting gives each untagged account one writer, so a confirmed write must win over the failed ones before it.
// After a crash it only deletes, because the nodes may have forgotten each other: see docs/operations.md#restoring-a-snapshot.
func (w *world) keepWriting() (stop func()) {
	const writers = 4
	x, members := workOf[*ledger](w), w.members()
	deletesOnly := w.countKilled() > x.killedAtLogin
	writing, cancel := context.WithCancel(w.life)
	var running sync.WaitGroup
	for first := range writers {
		s := w.newStory()
		running.Go(func() {
			for writing.Err() == nil && len(members) > 0 {
				account, value := first+writers*s.r.IntN(untagged/writers), s.log.Next()
				if deletesOnly || s.oneIn(3) {
					value = ""
				}
				_ = x.post(w.life, s, oneOf(s.r, members...), account, value)
				x.giveUp(account)
				s.sleep(time.Millisecond, 30*time.Millisecond)
			}
		})
	}
	time.Sleep(200 * time.Millisecond)
	return func() {
		cancel()
		running.Wait()
	}
}

func (w *world) countKilled() int {
	return len(w.all(func(p *process) bool { return p.state == killed }))
}

func (w *world) wipe(s step) error { return os.RemoveAll(filepath.Join(w.dir, s.hosts[0])) }
