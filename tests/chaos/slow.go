package main

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/tests/chaos/call"
	"github.com/peercache/peercache/tests/tools/fleet"
)

// slowTrials returns the trials in which no process dies. With 0 replicas, each has its usual number.
func slowTrials(replicas, backups int) []trial {
	all := []trial{
		{name: "busy application", nodes: 3, alone: true, play: throughTrouble(rush)},
		{name: "two pause together", nodes: 3, play: throughTrouble(pauseTwo)},
		{name: "overlapping pauses", nodes: 3, play: throughTrouble(overlapPauses)},
		{name: "frozen while idle", nodes: 3, play: throughTrouble(freezeWhileIdle)},
		{name: "fence, one wakes early", nodes: 3, fenced: true, play: throughTrouble(wakeOneEarly)},
		{name: "alternating pauses", nodes: 2, play: throughTrouble(alternatePauses)},
		{name: "one without network", nodes: 3, split: true, play: throughTrouble(unplugOne)},
		{name: "fence, EndSessions", nodes: 5, fenced: true, split: true, play: throughTrouble(endSessionsInPartition)},
	}
	for i := range all {
		all[i].nodes = cmp.Or(replicas, all[i].nodes)
	}
	all = append(all, deployTrials(replicas)...)
	for i := range all {
		t := &all[i]
		t.name = "slow: " + t.name
		t.program = replicaProgram
		t.backups = cmp.Or(backups, 1)
		t.args = []string{"-users"}
		if t.fenced {
			t.args = append(t.args, "-fence", strconv.Itoa(majority(t.nodes+t.spares)))
		}
	}
	// Two replicas have no minority that could be cut off.
	return slices.DeleteFunc(all, func(t trial) bool { return t.fenced && t.split && t.nodes < 3 })
}

func majority(nodes int) int { return nodes/2 + 1 }

// rush lets the application of every replica keep its processors busy.
func rush(ctx context.Context, t *trouble) {
	begin := time.Now().Add(time.Second) // all have answered by then
	for _, n := range t.nodes {
		_, err := t.visitors.send(ctx, n, call.Call{Op: call.Rush, Value: call.Value{At: begin}})
		fleet.Must(err)
	}
	t.admitVisitors(ctx)
	fleet.Pause(ctx, time.Until(begin)+call.RushFor)
}

// pauseTwo pauses two replicas together, as on one host.
func pauseTwo(ctx context.Context, t *trouble) {
	t.admitVisitors(ctx)
	together(t.pauseBetween(ctx, 0.5, 3.5, t.nodes[:2]...))
}

// overlapPauses pauses every replica twice, for 1 to 3 s.
func overlapPauses(ctx context.Context, t *trouble) {
	var pauses []func()
	for _, n := range t.nodes {
		to := 0.0
		for range 2 {
			from := to + 3*t.rng.Float64()
			to = from + 1 + 2*t.rng.Float64()
			pauses = append(pauses, t.pauseBetween(ctx, from, to, n))
		}
	}
	t.admitVisitors(ctx)
	together(pauses...)
}

// freezeWhileIdle runs a replica while it has a request, and otherwise for a moment now and then, as platforms do
// that bill by the request.
func freezeWhileIdle(ctx context.Context, t *trouble) {
	const moment, period, periods = 20 * time.Millisecond, 6 * time.Second, 3
	end := time.Now().Add(periods * period)
	t.pause(t.nodes...)
	defer t.resume(t.nodes...)
	scripts := []func(){func() {
		for time.Now().Before(end) {
			fleet.Pause(ctx, time.Second)
			n := t.nodes[t.rng.IntN(len(t.nodes))]
			t.resume(n)
			t.visitors.visit(ctx, n)
			t.pause(n)
		}
	}}
	for _, n := range t.nodes {
		wait := time.Duration(t.rng.Int64N(int64(period)))
		scripts = append(scripts, func() {
			for range periods {
				fleet.Pause(ctx, wait)
				t.resume(n)
				fleet.Pause(ctx, moment)
				t.pause(n)
				wait = period - moment
			}
		})
	}
	together(scripts...)
}

// wakeOneEarly pauses all replicas. One resumes 7 s before the others, and has no quorum until then.
func wakeOneEarly(ctx context.Context, t *trouble) {
	t.admitVisitors(ctx)
	together(t.pauseBetween(ctx, 0.5, 4.5, t.nodes[0]), t.pauseBetween(ctx, 0.5, 11.5, t.nodes[1:]...))
}

// alternatePauses lets two halves run in turn, so that they never hear each other.
func alternatePauses(ctx context.Context, t *trouble) {
	b, a := t.nodes[:len(t.nodes)/2], t.nodes[len(t.nodes)/2:]
	t.admitVisitors(ctx)
	together(t.pauseBetween(ctx, 0, 3.5, b...), t.pauseBetween(ctx, 3, 13, a...), t.pauseBetween(ctx, 11.5, 21, b...))
}

// unplugOne cuts one replica off from the others for 2 to 5 s. Its visitors still reach it.
func unplugOne(ctx context.Context, t *trouble) {
	duration := seconds(2 + 3*t.rng.Float64())
	t.notef("%s cut off for %v", t.nodes[0].Name, duration.Round(time.Millisecond))
	t.admitVisitors(ctx)
	fleet.Must(t.network.cut(ctx, t.nodes[:1], t.nodes[1:]))
	fleet.Pause(ctx, duration)
	fleet.Must(t.network.heal(ctx, t.nodes))
}

// endSessionsInPartition cuts the minority off for 8 s. Meanwhile the majority ends the sessions of users, who then
// log in again. Each end that has returned nil must hold, and spare the new session.
func endSessionsInPartition(ctx context.Context, t *trouble) {
	larger, smaller := t.nodes[:majority(len(t.nodes))], t.nodes[majority(len(t.nodes)):]
	scripts := []func(){func() {
		fleet.Pause(ctx, 8*time.Second)
		fleet.Must(t.network.heal(ctx, t.nodes))
	}}
	var ended atomic.Int64
	for i, s := range t.visitors.sessions {
		if s.store != call.SCS {
			continue
		}
		n := larger[t.rng.IntN(len(larger))]
		scripts = append(scripts, func() {
			fleet.Pause(ctx, seconds(3+3*float64(i)/firstSessions))
			t.visiting.Go(func() { // ends with its calls
				if t.visitors.write(ctx, n, s, call.EndSessions, "") == nil {
					ended.Add(1)
					_ = t.visitors.logIn(ctx, n, s.store, s.name) // counted
				}
			})
		})
	}
	t.admitVisitors(ctx)
	fleet.Must(t.network.cut(ctx, larger, smaller))
	together(scripts...)
	t.notef("%v cut off, and %d of %d EndSessions returned nil meanwhile", namesOf(smaller), ended.Load(), len(scripts)-1)
}
