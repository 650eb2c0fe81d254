package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/formats/compat"
	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

// tooOldTrials returns the trials in which this version meets a release that may not share a cluster with it.
func tooOldTrials() []trial {
	all := []trial{
		// An old member that misses the new node's goodbye holds its writes back for up to 5 s.
		{name: "too old for a new node", args: []string{"-request-timeout", "8s"}, nodes: 2, play: newNodesFail},
		{name: "too old as a member", play: oldNodeNeverServes()},
		{name: "too old as a client", needs: clientNodes, play: oldNodeNeverServes("-client")},
		{name: "too old amid an upgrade", needs: protocol12, later: true, play: oldNodeAmidUpgrade},
		{name: "too old, but crashed", nodes: 3, later: true, play: upgradeAfterCrashes},
	}
	for i := range all {
		all[i].lacks = oldestProtocol
	}
	return all
}

// startPatience is how long Start goes on trying, unless it knows that this is of no use.
const startPatience = 30 * time.Second

// newNodesFail starts a member and a client of this version beside the release. They must say how to upgrade,
// and do no harm.
func newNodesFail(ctx context.Context, l *lab) {
	w := l.begin(ctx, loginsAt(call.SCS))
	w.start(ctx)
	defer w.stop()
	l.use(l.next)
	for _, n := range []struct {
		name string
		args []string
	}{{"member", nil}, {"client", []string{"-client"}}} {
		took, why := l.failToStart(ctx, n.name, n.args...)
		if !strings.Contains(why, compat.SteppingStone) || took >= startPatience {
			fleet.Must(fmt.Errorf("a new %s should name %s at once, but says after %v: %s", n.name, compat.SteppingStone, took, why))
		}
		l.notef("a new %s failed after %v", n.name, took)
	}
	awaitCalls(ctx, w)
	w.stop()
	l.c.AwaitBackups(ctx, l.nodes)
	l.checkStage(ctx, w, "after the new nodes failed")
}

// oldNodeNeverServes starts the release beside this version, whose calls must not notice it.
func oldNodeNeverServes(args ...string) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) {
		l.addEach(ctx, l.next, l.next)
		w := l.begin(ctx, loginsAt(call.SCS))
		w.start(ctx)
		defer w.stop()
		l.awaitOldNodeFails(ctx, w, args...)
	}
}

// oldNodeAmidUpgrade starts the release while a member still accepts it. That member cannot be mended, and makes
// writes fail, so calls rest.
func oldNodeAmidUpgrade(ctx context.Context, l *lab) {
	l.addEach(ctx, l.steppingStone(oldestProtocol), l.next, l.next)
	w := l.begin(ctx, loginsAt(call.SCS))
	w.start(ctx)
	defer w.stop()
	awaitCalls(ctx, w)
	w.stop()
	l.awaitOldNodeFails(ctx, w)
}

// upgradeAfterCrashes kills the release's nodes during the first of several upgrades. Members remember a crashed node
// for a day, and that must not keep this version out.
func upgradeAfterCrashes(ctx context.Context, l *lab) {
	w := l.begin(ctx, newLedgers)
	defer w.stop()
	running := l.steppingStone(protocol11)
	for range len(l.nodes) {
		l.nodes[0].Name += "-again" // so that the new node does not count as the return of the crashed one
		l.replaceOldest(ctx, w, byKill, running)
	}
	for _, protocol := range []feature{protocol12, oldestProtocol} {
		if !running.has(protocol) {
			running = l.steppingStone(protocol)
			l.rollAndCheck(ctx, w, inOrder, running)
		}
	}
	l.rollAndCheck(ctx, w, inOrder, l.next)
}

// steppingStone returns the first release after the trial's that speaks a protocol.
func (l *lab) steppingStone(protocol feature) build {
	i := slices.IndexFunc(l.later, func(b build) bool { return b.has(protocol) })
	if i < 0 {
		fleet.Must(errors.New("-from has no release that shares a cluster with both versions"))
	}
	return l.later[i]
}

func (l *lab) awaitOldNodeFails(ctx context.Context, w workload, args ...string) {
	l.use(l.released)
	took, why := l.failToStart(ctx, "old", args...)
	l.notef("it gave up after %v: %.300s", took, why)
	log, err := l.f.Log(l.nodes[len(l.nodes)-1].Name)
	fleet.Must(err)
	if !strings.Contains(log, compat.SteppingStone) { // the old node cannot know why it is refused
		fleet.Must(errors.New("the log of this version does not say how to upgrade"))
	}
	w.stop()
	l.c.AwaitBackups(ctx, l.nodes)
	l.checkStage(ctx, w, "after the old node failed")
}

// addEach starts a node of each build.
func (l *lab) addEach(ctx context.Context, builds ...build) {
	for _, b := range builds {
		l.use(b)
		l.add(ctx, fmt.Sprint("n", len(l.nodes)+1))
	}
	l.c.AwaitReady(ctx, l.nodes)
}

// failToStart starts a replica that must end by itself without serving, and returns the error that it prints.
func (l *lab) failToStart(ctx context.Context, name string, args ...string) (took time.Duration, why string) {
	l.f.Args = append(l.f.Args, args...)
	begun := time.Now()
	_, err := l.f.Start(ctx, name, l.nodes)
	took = time.Since(begun).Round(time.Millisecond)
	if err == nil {
		fleet.Must(fmt.Errorf("the node %q serves", name))
	}
	log, logErr := l.f.Log(name)
	fleet.Must(logErr)
	_, why, ended := strings.Cut(log, call.ErrorPrefix)
	if !ended {
		fleet.Must(err)
	}
	return took, strings.TrimSpace(why)
}
