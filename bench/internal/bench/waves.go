package bench

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/bench/internal/waves"
)

// changeFor is the longest time for a change, with the start of its cluster.
const changeFor = 3 * time.Minute

type waveCase struct {
	name   string
	change waves.Change
	rounds []waves.Outcome
	failed bool
}

// waveCycles returns the cases. Each case of a cycle begins with the cluster that the one before it has left.
func waveCycles(quick bool) [][]*waveCase {
	const few = 3
	size, sessions := 12, 100_000
	if quick {
		size, sessions = 4, 5000
	}
	added := 2*size - few
	return [][]*waveCase{{
		{name: fmt.Sprintf("out from %d to %d", few, 2*size), change: waves.Change{Sessions: sessions, From: few, Start: added, Surge: added}},
		{name: fmt.Sprintf("in from %d to %d", 2*size, few), change: waves.Change{Sessions: sessions, From: 2 * size, Stop: added, Unavailable: added}},
	}, {
		{name: fmt.Sprint("a rolling deploy of ", size), change: waves.Change{Sessions: sessions, From: size, Start: size, Stop: size, Surge: size / 4, Unavailable: size / 4}},
		{name: fmt.Sprint("a blue-green deploy of ", size), change: waves.Change{Sessions: sessions, From: size, Start: size, Stop: size, Surge: size, StartFirst: true}},
	}, {
		{name: fmt.Sprint("a cold start of ", 4*size), change: waves.Change{Start: 4 * size, Surge: 4 * size}},
	}}
}

// scaling measures replicas that come and go together.
func scaling(ctx context.Context, r *Run) error {
	cycles := waveCycles(r.Quick)
	for i, cycle := range cycles {
		cycle = slices.DeleteFunc(cycle, func(c *waveCase) bool { return !r.wantedCase(c.name) || !r.wanted(product.Peercache+", "+c.name) })
		if err := r.runCycle(ctx, cycle, len(cycles)-i); err != nil {
			r.Note("it is left out, because a network of its own is refused: %v", err)
			return nil
		}
		for _, c := range cycle {
			if len(c.rounds) > 0 {
				r.Add(r.waveRow(c))
			}
		}
	}
	return context.Cause(ctx)
}

// runCycle returns an error only if it cannot start a fleet.
func (r *Run) runCycle(ctx context.Context, cycle []*waveCase, cyclesLeft int) (err error) {
	defer r.Group.Stop()
	var fleet *proc.Child
	for round := range r.rounds(cyclesLeft) {
		for _, c := range cycle {
			if c.failed || ctx.Err() != nil {
				continue
			}
			if fleet == nil {
				fleet, err = r.Group.Start(waves.FleetRole, proc.Options{Name: "fleet", OwnNetwork: true})
				if err != nil {
					return err
				}
			}
			var o waves.Outcome
			c.change.Aged = r.Aged
			if err := ask(ctx, fleet, waves.DoChange, c.change, &o, changeFor); err != nil {
				r.Fail(c.name, err)
				r.Group.Stop()
				fleet, c.failed = nil, true
				continue
			}
			r.Log("%s, round %d of %d: %.0f MB in %.1f s", c.name, round+1, r.Rounds, o.Sent/1e6, o.Took.Seconds())
			c.rounds = append(c.rounds, o)
		}
	}
	return nil
}

func (r *Run) waveRow(c *waveCase) report.Row {
	row := report.Row{Product: product.Peercache, Case: c.name, Rounds: len(c.rounds)}
	for _, o := range c.rounds {
		row.Record("sent_mb", o.Sent/1e6)
		row.Record("took_s", o.Took.Seconds())
		row.Count("starts_failed", o.FailedStarts)
		row.Count("leaves_failed", o.FailedLeaves)
		if o.Reads > 0 {
			row.Record("needed_mb", o.Needed/1e6)
			row.Record("reads_over_1s_percent", 100*float64(o.SlowReads)/float64(o.Reads))
			row.Record("longest_call_ms", millis(o.Longest))
			row.Count("calls_failed", o.Failed)
			row.Count("lost_or_stale", o.Lost+o.Stale)
		}
		if o.Failure != "" {
			r.Fail(c.name, fmt.Errorf("a call, a start or a leave has failed: %s", o.Failure))
		}
		if o.Lost+o.Stale > 0 {
			r.Fail(c.name, fmt.Errorf("%d reads missed their session, and %d were stale", o.Lost, o.Stale))
		}
	}
	return row
}
