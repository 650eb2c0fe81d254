package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/member"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
)

// viewsPerSecond go to all replicas together. They leave the processors mostly idle, so little is batched.
const viewsPerSecond = 1000

// visitedSite has the default settings of scs, so a view that changes nothing saves nothing.
func visitedSite(replicas int) shop {
	s := site(0)
	s.replicas = replicas
	s.visited = true
	return s
}

// visit lets the replicas listen, and returns a turn in which this process sends them page views.
func (d *deployment) visit(ctx context.Context, w member.Work) (turn, error) {
	urls := make([]string, len(d.clients))
	err := together(d.clients, func(i int, c *proc.Child) error {
		return ask(ctx, c, member.DoListen, w.Name, &urls[i], time.Minute)
	})
	if err != nil {
		return nil, fmt.Errorf("listening: %w", err)
	}
	view := member.Visitors(w, urls, shoppers)
	return func(ctx context.Context, t load.Task) (measured, error) {
		t.Rate = viewsPerSecond
		return d.runFromOutside(ctx, t, view)
	}, nil
}

// runFromOutside makes the calls in this process, and counts only what the deployment's processes use.
// The task must have no warm-up.
func (d *deployment) runFromOutside(ctx context.Context, t load.Task, call load.Call) (measured, error) {
	if err := sleepUntil(ctx, d.settled); err != nil {
		return measured{}, err
	}
	before, err := d.usage(ctx)
	if err != nil {
		return measured{}, err
	}
	o, err := load.Run(ctx, t, call)
	if err != nil {
		return measured{}, err
	}
	after, err := d.usage(ctx)
	if err != nil {
		return measured{}, err
	}
	m := measured{Outcome: load.Outcome{Ops: o.Ops, Took: o.Took, Hist: o.Hist}}
	m.addUsage(before, after)
	return m, nil
}

// addUsage adds what all processes of a deployment have used between two readings.
func (m *measured) addUsage(before, after []product.Usage) {
	for i, u := range after {
		m.CPU += u.CPU - before[i].CPU
		m.Allocs += u.Allocs - before[i].Allocs
		m.Garbage.Bytes += u.Garbage.Bytes - before[i].Garbage.Bytes
		m.Garbage.Collections += u.Garbage.Collections - before[i].Garbage.Collections
		m.RSS += u.RSS
	}
}
