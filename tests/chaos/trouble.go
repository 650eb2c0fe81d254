package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	// recovery is how long errors and waits may outlast the trouble.
	recovery = 3 * time.Second
	// A replica that runs gets a call every visitEvery, unless it has maxOpenVisits already.
	visitEvery    = 20 * time.Millisecond
	maxOpenVisits = 128
)

// trouble is a trial in which replicas are slow, and no process dies. Nothing may be lost, no read may be stale
// or a wrong miss, and errors and waits must end within recovery.
type trouble struct {
	*lab
	visitors *visitors

	opened   sync.Once
	quit     chan struct{} // closed to end the visits
	visiting sync.WaitGroup

	mu      sync.Mutex          // guards pauses and stopped, and orders the signals
	pauses  map[*fleet.Node]int // a replica is paused while its count is above 0
	stopped []*fleet.Node
}

// throughTrouble plays a script, which returns when the trouble is over.
func throughTrouble(script func(context.Context, *trouble)) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		v := &visitors{c: l.c, rng: split(l.rng)}
		l.measure = v.results
		l.row.mayFail = true
		l.c.AwaitBackups(ctx, l.nodes)
		v.fill(ctx, l.nodes)
		l.nodes = l.pick(len(l.nodes)) // in a random order

		t := &trouble{lab: l, visitors: v, quit: make(chan struct{}), pauses: make(map[*fleet.Node]int)}
		end := t.play(ctx, script)
		outlasted := max(v.lastTrouble.Sub(end), 0).Round(time.Millisecond)
		l.notef("errors and waits ended %v later", outlasted)
		l.c.AwaitBackups(ctx, l.nodes)
		lost, wrong := v.audit(ctx, l.nodes)
		l.notef("in the end %d of %d entries are lost, and %d are wrong", lost, len(v.values)+len(v.sessions), wrong)
		if outlasted > recovery {
			fleet.Must(fmt.Errorf("%v after the trouble, want at most %v: %s", outlasted, recovery, v.lastTroubleCause))
		}
	}
}

// play runs the script, and lets the visits go on until after the recovery. It returns when the trouble has ended.
func (t *trouble) play(ctx context.Context, script func(context.Context, *trouble)) (end time.Time) {
	defer t.visiting.Wait()
	defer close(t.quit)
	begin := time.Now()
	script(ctx, t)
	end = time.Now()
	t.notef("trouble from %s to %s", begin.Format(clockTime), end.Format(clockTime))
	t.admitVisitors(ctx)
	fleet.Pause(ctx, recovery+time.Second)
	return end
}

// admitVisitors starts the visits, unless they run already.
func (t *trouble) admitVisitors(ctx context.Context) {
	t.opened.Do(func() {
		for _, n := range t.nodes {
			t.visiting.Go(func() { t.keepVisiting(ctx, n) }) // ends with quit
		}
	})
}

// keepVisiting calls a replica at a fixed rate, so that calls which wait hide no stale read.
func (t *trouble) keepVisiting(ctx context.Context, n *fleet.Node) {
	open := make(chan struct{}, maxOpenVisits)
	tick := time.NewTicker(visitEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-t.quit:
			return
		}
		if !t.takesVisits(n) || len(open) == cap(open) {
			continue
		}
		open <- struct{}{}
		t.visiting.Go(func() { // ends with its call
			t.visitors.visit(ctx, n)
			<-open
		})
	}
}

func (t *trouble) takesVisits(n *fleet.Node) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pauses[n] == 0 && !slices.Contains(t.stopped, n)
}

func (t *trouble) pause(nodes ...*fleet.Node)  { t.addPauses(nodes, 1) }
func (t *trouble) resume(nodes ...*fleet.Node) { t.addPauses(nodes, -1) }

func (t *trouble) addPauses(nodes []*fleet.Node, change int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, n := range nodes {
		t.pauses[n] += change
		fleet.Must(n.SetPaused(t.pauses[n] > 0))
	}
}

// pauseBetween returns a script that pauses replicas between two of its seconds. When they resume,
// reads of the latest changes wait for them.
func (t *trouble) pauseBetween(ctx context.Context, from, to float64, nodes ...*fleet.Node) func() {
	const headStart = 20 * time.Millisecond // of these reads
	t.notef("%v paused from second %.1f to %.1f", namesOf(nodes), from, to)
	return func() {
		fleet.Pause(ctx, seconds(from))
		t.pause(nodes...)
		defer t.resume(nodes...)
		fleet.Pause(ctx, seconds(to-from)-headStart)
		for _, n := range nodes {
			for _, s := range t.visitors.latest() {
				t.visiting.Go(func() { t.visitors.read(ctx, n, s) }) // ends with its call
			}
		}
		fleet.Pause(ctx, headStart)
	}
}

// together runs scripts side by side. If one of them has failed, it ends the caller's script afterwards.
func together(scripts ...func()) {
	errs := make([]error, len(scripts))
	var running sync.WaitGroup
	for i, script := range scripts {
		running.Go(func() { errs[i] = fleet.Run(script) }) // ends with the script
	}
	running.Wait()
	fleet.Must(errors.Join(errs...))
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

func namesOf(nodes []*fleet.Node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}
