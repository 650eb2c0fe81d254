package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	quorumSessions = 3000
	quorumLogouts  = 300 // of the first sessions
)

// quorumTrials are those whose nodes need a majority. Each key stands for a session, and its deletion for a logout.
// No confirmed logout may come back. Sessions may be lost only where newer writes may be out of reach.
func quorumTrials() []trial {
	all := []trial{
		{name: "cut moves as logouts wait", nodes: 3, backups: 1, play: losingNone(cutMovesEarly)},
		{name: "majority restarts in a cut", nodes: 3, backups: 1, play: losingSome(majorityRestarts)},
		{name: "cut moves from 1 to 2 of 5", nodes: 5, backups: 1, play: losingSome(cutMovesLate)},
		{name: "2 of 5 crash in a cut", nodes: 5, backups: 1, play: losingSome(twoCrashInCut)},
		{name: "cut 3:2 heals", nodes: 5, backups: 1, play: losingNone(longCutHeals)},
		{name: "1 of 3 crashes", nodes: 3, backups: 1, play: losingNone(oneCrashes)},
		{name: "2 of 3 crash, backups 2", nodes: 3, backups: 2, play: losingNone(majorityCrashes)},
	}
	for i := range all {
		t := &all[i]
		t.name = "quorum: " + t.name
		t.keys = quorumSessions
		t.split = true
		// Logouts outwait a failover, as those of the session stores do.
		t.args = []string{"-fence", strconv.Itoa(t.nodes/2 + 1), "-request-timeout", "4s"}
	}
	return all
}

// cutMovesEarly cuts off an owner just before it stops waiting for its backup, which returns at that moment.
func cutMovesEarly(ctx context.Context, q *quorum) {
	const moveAfter = 1900 * time.Millisecond
	a, b, c := q.nodes[:1], q.nodes[1:2], q.nodes[2:]
	fleet.Must(q.network.cut(ctx, a, slices.Concat(b, c)))
	var waiting sync.WaitGroup
	defer waiting.Wait()
	waiting.Go(func() { _ = q.tryLogouts(ctx, b) }) // ends with its calls, of which some fail
	fleet.Pause(ctx, moveAfter)
	q.moveCut(ctx, a, c, b)
	waiting.Wait()
	if !slices.Contains(q.confirmed[:], true) {
		fleet.Must(errors.New("no logout was confirmed, so the trial shows nothing"))
	}

	q.watch(ctx)
	q.checkSide(ctx, slices.Concat(a, c))
	fleet.Must(q.network.heal(ctx, q.nodes))
}

// majorityRestarts stops all nodes that know of the logouts. They start again without entries.
func majorityRestarts(ctx context.Context, q *quorum) {
	majority := q.nodes[1:]
	q.logOutWithout(ctx, q.nodes[:1], majority)
	fleet.Must(q.f.StopAll(ctx, majority, 0))
	q.restart(ctx, majority)
	q.watch(ctx)
	q.checkSide(ctx, majority)
	fleet.Must(q.network.heal(ctx, q.nodes))
}

// cutMovesLate lets a node return just as two others are cut off, for longer than the patience.
// Only these two know of some logouts.
func cutMovesLate(ctx context.Context, q *quorum) {
	const secondCut = 22 * time.Second
	ab, cd, e := q.nodes[:2], q.nodes[2:4], q.nodes[4:]
	q.logOutWithout(ctx, e, slices.Concat(ab, cd))
	q.moveCut(ctx, e, cd, ab)
	q.watch(ctx)
	fleet.Pause(ctx, secondCut)
	q.checkSide(ctx, slices.Concat(cd, e))
	fleet.Must(q.network.heal(ctx, q.nodes))
}

// twoCrashInCut kills the only two nodes that know of some logouts, before a node with these sessions returns.
func twoCrashInCut(ctx context.Context, q *quorum) {
	q.logOutWithout(ctx, q.nodes[:1], q.nodes[1:])
	q.crash(q.nodes[3:])
	q.nodes = q.nodes[:3]
	q.watch(ctx)
	fleet.Must(q.network.heal(ctx, q.nodes))
}

// longCutHeals cuts off the only holders of some sessions, for longer than the patience.
func longCutHeals(ctx context.Context, q *quorum) {
	end := time.Now().Add(25 * time.Second)
	q.logOutWithout(ctx, q.nodes[:2], q.nodes[2:])
	q.watch(ctx)
	q.checkSide(ctx, q.nodes[2:])
	fleet.Pause(ctx, time.Until(end))
	fleet.Must(q.network.heal(ctx, q.nodes))
}

func oneCrashes(ctx context.Context, q *quorum) {
	q.logOut(ctx, q.nodes)
	q.crash(q.nodes[2:])
	q.nodes = q.nodes[:2]
	q.watch(ctx)
}

// majorityCrashes needs two backups, so that the node which is left has every session.
func majorityCrashes(ctx context.Context, q *quorum) {
	majority := q.nodes[1:]
	q.logOut(ctx, q.nodes)
	q.crash(majority)
	q.restart(ctx, majority)
	q.watch(ctx)
}

// quorum runs one of these trials. It judges the answers itself, because a session may miss during a cut and be back afterwards.
type quorum struct {
	*lab
	confirmed [quorumLogouts]bool // does not change once the watchers run

	watchers     sync.WaitGroup
	stopWatching context.CancelFunc

	mu      sync.Mutex     // guards revived
	revived map[int]string // when and where each confirmed logout first came back
}

func losingNone(script func(context.Context, *quorum)) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) { playQuorum(ctx, l, script, false) }
}

func losingSome(script func(context.Context, *quorum)) func(context.Context, *lab) {
	return func(ctx context.Context, l *lab) { playQuorum(ctx, l, script, true) }
}

// playQuorum runs a script, which leaves all nodes connected. Then it counts the sessions, and writes and reads them all anew.
func playQuorum(ctx context.Context, l *lab, script func(context.Context, *quorum), mayLose bool) {
	q := &quorum{lab: l, revived: make(map[int]string), stopWatching: func() {}}
	defer q.endWatch()
	lost := 0
	l.measure = func() (fleet.Results, time.Duration) {
		seen, longest := keys{l}.results()
		seen.Wrong += len(q.revived)
		if !mayLose {
			seen.Lost += lost
		}
		return seen, longest
	}

	begin := time.Now()
	l.c.AwaitBackups(ctx, l.nodes)
	l.rng.Shuffle(len(l.nodes), func(i, j int) { l.nodes[i], l.nodes[j] = l.nodes[j], l.nodes[i] })
	var order []string
	for _, n := range l.nodes {
		order = append(order, n.Name)
	}
	l.notef("the nodes in the script's order: %v", order)
	script(ctx, q)
	l.notef("trouble from %s to %s", begin.Format(clockTime), time.Now().Format(clockTime))
	l.notef("all backed up after %v", l.c.AwaitBackups(ctx, l.nodes))
	l.c.AwaitReady(ctx, l.nodes)
	lost = q.countMissing(ctx, l.nodes)
	l.notef("%d of %d sessions are lost", lost, quorumSessions-quorumLogouts)
	q.endWatch()

	l.Use(l.nodes)
	l.ExpectNone()
	l.Fill(ctx, l.rng)
	l.checkAll(ctx)
}

// logOutWithout cuts the network, and logs users out once the majority has gone on alone.
func (q *quorum) logOutWithout(ctx context.Context, minority, majority []*fleet.Node) {
	fleet.Must(q.network.cut(ctx, minority, majority))
	q.c.AwaitBackups(ctx, majority)
	q.logOut(ctx, majority)
}

// logOut makes all logouts, none of which may fail.
func (q *quorum) logOut(ctx context.Context, at []*fleet.Node) {
	fleet.Must(q.tryLogouts(ctx, at))
}

// tryLogouts makes all logouts at once, and returns the error of one that failed.
func (q *quorum) tryLogouts(ctx context.Context, at []*fleet.Node) error {
	var errs [quorumLogouts]error
	var calls sync.WaitGroup
	for k := range quorumLogouts {
		calls.Go(func() { // ends with its call
			errs[k] = q.DeleteAt(ctx, at[k%len(at)], k)
			q.confirmed[k] = errs[k] == nil
		})
	}
	calls.Wait()
	return cmp.Or(errs[:]...)
}

// moveCut cuts the leaving nodes off, and then connects the returning ones to those that stay.
func (q *quorum) moveCut(ctx context.Context, returning, staying, leaving []*fleet.Node) {
	majority := slices.Concat(returning, staying)
	fleet.Must(q.network.cut(ctx, leaving, majority))
	fleet.Must(q.network.changeAll(ctx, majority, func(n *fleet.Node) (commands string) {
		others := returning
		if slices.Contains(returning, n) {
			others = staying
		}
		for _, other := range others {
			_, addr := q.network.placeOf(other.Name)
			commands += fmt.Sprintf("neigh del %s dev eth0\n", addr)
		}
		return commands
	}))
}

// crash kills nodes at once, and returns when they are gone.
func (q *quorum) crash(nodes []*fleet.Node) {
	for _, n := range nodes {
		fleet.Must(n.Process.Signal(os.Kill))
	}
	for _, n := range nodes {
		<-n.Ended
	}
}

// restart replaces a part of the list of nodes with new processes at the same addresses.
func (q *quorum) restart(ctx context.Context, ended []*fleet.Node) {
	started, err := q.f.StartAgain(ctx, ended, q.nodes)
	fleet.Must(err)
	copy(ended, started)
}

// watch looks for the confirmed logouts on every node until endWatch, so that it also finds those that are back only for a while.
func (q *quorum) watch(ctx context.Context) {
	ctx, q.stopWatching = context.WithCancel(ctx)
	for _, n := range q.nodes {
		q.watchers.Go(func() { // ends with ctx
			for ctx.Err() == nil {
				_, _ = q.read(ctx, n, quorumLogouts) // a node without a quorum refuses
				select {
				case <-time.After(250 * time.Millisecond):
				case <-ctx.Done():
				}
			}
		})
	}
}

// endWatch stops the watchers, and notes what has come back. Further calls do nothing.
func (q *quorum) endWatch() {
	if q.stopWatching == nil {
		return
	}
	q.stopWatching()
	q.stopWatching = nil
	q.watchers.Wait()
	confirmed := slices.DeleteFunc(slices.Clone(q.confirmed[:]), func(ok bool) bool { return !ok })
	q.notef("%d of %d confirmed logouts came back", len(q.revived), len(confirmed))
	if len(q.revived) > 0 {
		q.notef("the first at %s", slices.Min(slices.Collect(maps.Values(q.revived))))
	}
}

// checkSide reads all sessions on the majority during a cut. Those that only the minority has may miss.
func (q *quorum) checkSide(ctx context.Context, majority []*fleet.Node) {
	q.c.AwaitServed(ctx, majority)
	q.notef("%d sessions miss during the cut", q.countMissing(ctx, majority))
}

// countMissing reads all sessions on each node as soon as it answers. It returns how many miss on any node without a logout.
func (q *quorum) countMissing(ctx context.Context, nodes []*fleet.Node) int {
	missing := make(map[int]bool)
	for _, n := range nodes {
		var found map[int]bool
		fleet.Await(ctx, 30*time.Second, n.Name+" does not answer for every session", func() (done bool, err error) {
			found, err = q.read(ctx, n, quorumSessions)
			return true, err
		})
		for k := quorumLogouts; k < quorumSessions; k++ {
			if !found[k] {
				missing[k] = true
			}
		}
	}
	return len(missing)
}

// read returns which of the first sessions a node finds, and records the confirmed logouts among them.
func (q *quorum) read(ctx context.Context, n *fleet.Node, count int) (map[int]bool, error) {
	found, err := q.FindFirst(ctx, n, count)
	q.mu.Lock()
	defer q.mu.Unlock()
	for k, confirmed := range q.confirmed {
		if confirmed && found[k] && q.revived[k] == "" {
			q.revived[k] = fmt.Sprintf("%s on %s: session %d", time.Now().Format(clockTime), n.Name, k)
		}
	}
	return found, err
}
