package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// troubledDeploy is a step of a deploy while the first replicas are away.
type troubledDeploy struct {
	name          string
	nodes         int
	away          int     // replicas
	awayFor       float64 // seconds
	after         float64 // when the step begins
	leave, starts int
	cut           bool // they are cut off, and not paused
}

// deployTrials returns each such step with pauses, with a partition, and with the fence. Equal halves are not cut apart.
func deployTrials(replicas int) (all []trial) {
	for _, d := range []troubledDeploy{
		{name: "1 leaves 1", nodes: 2, away: 1, awayFor: 3, after: 0.2, leave: 1},
		{name: "1 leaves 2", nodes: 3, away: 1, awayFor: 5, after: 0.5, leave: 1},
		{name: "2 leave 4", nodes: 6, away: 2, awayFor: 7, after: 2, leave: 2},
		{name: "1 joins 5", nodes: 5, away: 2, awayFor: 7, after: 0.5, starts: 1},
	} {
		d.nodes = max(d.nodes, replicas)
		for _, d.cut = range []bool{false, true} {
			t := trial{name: "deploy, " + d.name + ", pause", nodes: d.nodes, spares: d.starts, split: d.cut, play: throughTrouble(d.play)}
			if d.cut {
				t.name = "deploy, " + d.name + ", cut"
			}
			if !d.cut || 2*d.away < d.nodes {
				all = append(all, t)
			}
			t.name += ", fence"
			t.fenced = true
			if d.nodes-d.leave >= majority(d.nodes+d.starts) {
				all = append(all, t)
			}
		}
	}
	return append(all, trial{name: "deploy, rolling amid pauses", nodes: cmp.Or(replicas, 3), play: throughTrouble(rollAmidPauses)})
}

func (d troubledDeploy) play(ctx context.Context, t *trouble) {
	away := slices.Clone(t.nodes[:d.away])
	others := slices.Clone(t.nodes[d.away:])
	joiner := &fleet.Node{Name: fmt.Sprint("n", len(t.nodes)+1)}
	trouble := func() {
		t.cutFor(ctx, d.awayFor, away, slices.Concat(others, slices.Repeat([]*fleet.Node{joiner}, d.starts)))
	}
	if !d.cut {
		trouble = t.pauseBetween(ctx, 0, d.awayFor, away...)
	}
	t.admitVisitors(ctx)
	together(trouble, func() {
		fleet.Pause(ctx, seconds(d.after))
		if d.starts > 0 {
			t.start(ctx, joiner.Name)
		}
		t.stop(ctx, others[:d.leave]...)
	})
}

// rollAmidPauses replaces all replicas but one, while that one is paused again and again.
func rollAmidPauses(ctx context.Context, t *trouble) {
	old := slices.Clone(t.nodes)
	var scripts []func()
	for i := range 3 {
		from := 4 * float64(i)
		scripts = append(scripts, t.pauseBetween(ctx, from, from+1+2.5*t.rng.Float64(), old[0]))
	}
	t.admitVisitors(ctx)
	together(append(scripts, func() {
		for i, n := range old[1:] {
			fleet.Pause(ctx, seconds(3*t.rng.Float64()))
			t.start(ctx, fmt.Sprint("n", len(old)+1+i))
			t.stop(ctx, n)
		}
	})...)
}

// cutFor keeps two sides apart for some seconds.
func (t *trouble) cutFor(ctx context.Context, length float64, a, b []*fleet.Node) {
	fleet.Must(t.network.cut(ctx, a, b))
	fleet.Pause(ctx, seconds(length))
	fleet.Must(t.network.heal(ctx, slices.Concat(a, b)))
}

// start adds a replica, and visits it once it serves. Only one script at a time may start and stop replicas.
func (t *trouble) start(ctx context.Context, name string) {
	t.add(ctx, name)
	n := t.nodes[len(t.nodes)-1]
	t.visiting.Go(func() { t.keepVisiting(ctx, n) }) // ends with quit
}

// stop ends the visits of replicas, and lets them leave together.
func (t *trouble) stop(ctx context.Context, nodes ...*fleet.Node) {
	t.mu.Lock()
	t.stopped = append(t.stopped, nodes...)
	t.mu.Unlock()
	t.nodes = slices.DeleteFunc(slices.Clone(t.nodes), func(n *fleet.Node) bool { return slices.Contains(nodes, n) })
	fleet.Must(t.f.StopAll(ctx, nodes, 0))
}
