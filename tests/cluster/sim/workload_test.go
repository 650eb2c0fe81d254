package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A workload uses one feature, and makes claims about the results. It knows nothing about faults: each claim names the
// promises that it rests on, and world.exceptions says after the run when those have held.
type workload interface {
	// open prepares the application of a new process.
	open(*process)
	// callers run during the faults, and again when the cluster has healed.
	callers() []caller
	// probe returns nil if the feature works on a process as if there had been no fault. No caller runs meanwhile.
	probe(*process) error
	// check makes the claims about what the faults have left, when the cluster has healed.
	check(*story)
}

// A revisitor is a workload that also calls a process at the moment when it is most likely to be out of date: after
// a pause, and after it has left.
type revisitor interface{ revisit(*story, *process) }

var workloads = map[string]func(*world) workload{
	"shared":     newShared,
	"entries":    newEntries,
	"ledger":     newLedger,
	"updates":    newUpdates,
	"waits":      newWaits,
	"deleted":    newDeleted,
	"loaders":    newLoaders,
	"change":     newChanges,
	"local":      newLocals,
	"invalidate": newInvalidations,
	"sessions":   newSessions,
	"locks":      newLocks,
	"messages":   newMessages,
	"edits":      newEdits,
}

// workloadNames returns those that seeds draw, and that run by default. TestSimEdits gives the edits seeds of their own.
func workloadNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(workloads)), func(name string) bool { return name == "edits" })
}

// A caller is a number of goroutines that tell one story again and again.
type caller struct {
	count int
	pause time.Duration // between two stories, at most; most pauses are much shorter
	tell  func(*story)
}

// Callers are busy for so long after each step, which covers a failover. Then they slow down, to save CPU time.
const busyFor = 3 * time.Second

func (w *world) stir() { w.busyUntil.Store(int64(w.now() + busyFor)) }

// A crowd is the callers of all workloads.
type crowd struct {
	dismiss context.CancelFunc // lets each end after its story
	running sync.WaitGroup
}

func (w *world) startCallers() *crowd {
	w.stir()
	ctx, cancel := context.WithCancel(w.life)
	all := &crowd{dismiss: cancel}
	for i, x := range w.work {
		for _, c := range x.callers() {
			for range c.count {
				first := w.storyOf(w.workloads[i])
				all.running.Go(func() { c.repeat(ctx, first) })
			}
		}
	}
	return all
}

// resumeCallers starts the callers that run beside the steps.
func (w *world) resumeCallers() {
	if !w.with("idle") {
		w.crowds = append(w.crowds, w.startCallers())
	}
}

// dismissCallers does not wait for them, because a story may stall in a paused process.
func (w *world) dismissCallers() {
	for _, c := range w.crowds {
		c.dismiss()
	}
}

// stopCallers needs all processes to run or to have ended.
func (w *world) stopCallers() {
	w.dismissCallers()
	for _, c := range w.crowds {
		c.running.Wait()
	}
	w.readers.Wait()
}

func (c caller) repeat(ctx context.Context, s *story) {
	for ctx.Err() == nil {
		if len(s.all(takesCalls)) > 0 {
			c.tell(s.since(s.now()))
		}
		time.Sleep(harness.Between(s.r, c.pause/200, c.pause))
		if s.now() > time.Duration(s.busyUntil.Load()) {
			time.Sleep(400 * time.Millisecond)
		}
	}
}

func (w *world) revisit(p *process) {
	for i, x := range w.work {
		if x, ok := x.(revisitor); ok {
			w.tasks.Go(func() { x.revisit(w.storyOf(w.workloads[i]).since(w.now(), p), p) })
		}
	}
}

// A story is a few calls that belong together, such as a login and a logout. One goroutine tells it.
type story struct {
	*world
	r        *rand.Rand
	id       int    // of its caller
	workload string // "" for a step
	begun    time.Duration
	used     []*process
}

func (w *world) newStory() *story { return w.storyOf("") }

func (w *world) storyOf(workload string) *story {
	return &story{world: w, r: w.random(), id: int(w.sources.Add(1)), workload: workload, begun: w.now()}
}

// fork returns a story for another goroutine.
func (s *story) fork() *story { return s.storyOf(s.workload) }

// since returns a story of the same caller, whose claims rest on all that has happened since then.
func (s *story) since(begun time.Duration, used ...*process) *story {
	return &story{world: s.world, r: s.r, id: s.id, workload: s.workload, begun: begun, used: used}
}

func takesCalls(p *process) bool {
	return (p.state == serving || p.state == leaving) && !p.frozen && !p.isShunned
}

// pick returns a random process for the story's next call. It waits while there is none.
func (s *story) pick() *process { return s.pickAmong(takesCalls) }

func (s *story) pickAmong(fits func(*process) bool) *process {
	var list []*process
	await(time.Minute, func() bool {
		list = s.all(fits)
		return len(list) > 0
	})
	if len(list) == 0 { // the call fails then
		list = s.all(func(p *process) bool { return p.state != booting && p.Node != nil })
	}
	p := oneOf(s.r, list...)
	s.used = append(s.used, p)
	return p
}

// witnesses returns the processes that are most likely to have missed a write, and one other.
func (s *story) witnesses() []*process {
	list := s.all(func(p *process) bool { return hasNode(p) && s.isTroubled(p) })
	others := s.all(func(p *process) bool { return hasNode(p) && !s.isTroubled(p) })
	if len(others) > 0 {
		list = append(list, oneOf(s.r, others...))
	}
	return list
}

// isTroubled reports whether a process joins or leaves, or a fault has lately named it. The caller holds mu.
func (w *world) isTroubled(p *process) bool {
	return p.state != serving || slices.ContainsFunc(w.incidents, func(i *incident) bool {
		return w.now() <= i.To+time.Second && slices.Contains(i.hosts, p.host.Name())
	})
}

// readBack reads on several processes at once, right after a write. It waits only briefly for those that are cut off.
func (s *story) readBack(on []*process, read func(*story, *process)) {
	time.Sleep(time.Microsecond) // calls of one instant count as concurrent
	done := make(chan struct{}, len(on))
	for _, p := range on {
		reader := s.fork().since(s.now(), p)
		s.readers.Go(func() {
			read(reader, p)
			done <- struct{}{}
		})
	}
	timeout := time.After(2*queryTakes + 2*s.roundTrip())
	for range on {
		select {
		case <-done:
		case <-timeout:
			return
		}
	}
}

// key returns a hot, a warm or a cold key. They change with time, so that their histories stay short.
func (s *story) key() string {
	switch n := s.r.IntN(10); {
	case n < 6:
		return fmt.Sprintf("hot%d/%d", s.r.IntN(3), s.now()/(2*time.Second))
	case n < 9:
		return fmt.Sprintf("warm%d/%d", s.r.IntN(8), s.now()/(20*time.Second))
	}
	return fmt.Sprint("cold", s.r.IntN(100))
}

func (s *story) oneIn(n int) bool { return harness.OneIn(s.r, n) }

func (s *story) sleep(least, most time.Duration) { time.Sleep(harness.Between(s.r, least, most)) }

func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// A claim says that the results of a story were right or wrong.
type claim struct {
	harness.Span
	workload string
	what     string
	needs    promise
	used     []*process
	wrong    string // "" if they were right
	// Unless readAt is 0, the claim also rests on readNeeds, but only from then on.
	readAt    time.Duration
	readNeeds promise
	// despiteMisses says that it must hold even while all copies of its entry are cut off.
	despiteMisses bool
}

func (c claim) String() string {
	if c.To == 0 {
		return fmt.Sprintf("not true that %s: %s", c.what, c.wrong)
	}
	return fmt.Sprintf("not true that %s, %v on %v: %s", c.what, c.Span, c.used, c.wrong)
}

// claim notes whether the story's results until now are right. The format describes them if they are not.
func (s *story) claim(what string, needs promise, right bool, format string, args ...any) {
	s.addClaim(s.newClaim(what, needs, right, format, args...))
}

func (s *story) newClaim(what string, needs promise, right bool, format string, args ...any) claim {
	c := claim{Span: harness.Span{From: s.begun, To: s.now()}, what: what, needs: needs, used: slices.Clip(s.used)}
	if !right {
		c.wrong = fmt.Sprintf(format, args...)
	}
	return c
}

func (s *story) addClaim(c claim) {
	c.workload = s.workload
	s.world.addClaim(c)
}

// failed reports whether a call has failed, and claims that it should not have.
func (s *story) failed(call string, err error) bool {
	switch {
	case err == nil:
		s.claim(callsSucceed, served, true, "")
		return false
	case errors.Is(err, errors.ErrUnsupported):
		s.claim("calls are supported", supported, false, "%s: %v", call, err)
	case errors.Is(err, cluster.ErrMaybeDeleted):
		s.since(0, s.used...).claim("no new key is refused", kept|reserved|upgraded|served, false, "%s: %v", call, err)
	case errors.Is(err, cluster.ErrOverloaded):
		s.claim(callsSucceed, served|admitted, false, "%s: %v", call, err)
	default:
		s.claim(callsSucceed, served, false, "%s: %v", call, err)
	}
	return true
}

func (s *story) claimInTime(call string, begun, limit time.Duration) {
	took := s.now() - begun
	s.claim("calls keep their deadlines", timely, took <= limit+harness.Slack, "%s took %v, want %v at most", call, took, limit)
}

// apps has what a workload has opened on each process.
type apps[T any] struct{ byProcess sync.Map }

func (a *apps[T]) put(p *process, app T) { a.byProcess.Store(p, app) }

func (a *apps[T]) on(p *process) T {
	app, _ := a.byProcess.Load(p)
	return app.(T)
}

// must is for what only a mistake in the plan or in the workload can break.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// whenStarted runs a part of a process's application, which must end with the node or with life.
func (w *world) whenStarted(p *process, run func()) {
	w.tasks.Go(func() {
		<-p.started
		run()
	})
}

func openBytes(p *process, name string, o cluster.Options[[]byte]) *cluster.Cache[[]byte] {
	return must(harness.NewCache(p.Node, name, o))
}
