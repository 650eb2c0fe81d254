package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/bench/internal/hang"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

const (
	// aftermath is how long the calls go on after a fault, because a suspicion takes time to become a drop.
	aftermath = 4 * time.Second
	// longestFault bounds a fault, whatever -time says, because busy processes starve the whole machine.
	longestFault = 18 * time.Second

	busyRole      = "busy"
	busyProcesses = 30
	doSpin        = "spin" // time.Time, until when: nothing
)

// steadyCase is a fault that should change no membership.
type steadyCase struct {
	name  string
	lasts time.Duration
	fault fault
}

func steadyCases(lasts time.Duration) []steadyCase {
	return []steadyCase{
		// The period is no multiple of a probe's, so the pauses meet the probes at different points.
		{"pauses of 1 s", lasts, throttled(time.Second, 1570*time.Millisecond)},
		{"a tenth of the time", lasts, aTenth},
		{"30 busy processes", lasts, busyMachine},
		{"all paused for 1 s", time.Second, allPaused},
		{"all paused for 2 s", 2 * time.Second, allPaused},
		{"all paused for 6 s", 6 * time.Second, allPaused},
	}
}

// steadiness measures the price of a short failover: members that are dropped although they live.
// Each round has a new cluster.
func steadiness(ctx context.Context, r *Run) error {
	sizes := []int{3, 5}
	if r.Quick {
		sizes = []int{3}
	}
	lasts := min(12*r.Time, longestFault)
	for _, nodes := range sizes {
		for _, c := range steadyCases(lasts) {
			r.steadyRow(ctx, nodes, c)
		}
	}
	return context.Cause(ctx)
}

// steadyRow measures a case if it is wanted.
func (r *Run) steadyRow(ctx context.Context, nodes int, c steadyCase) {
	kase := fmt.Sprintf("%d nodes, %s", nodes, c.name)
	if ctx.Err() != nil || !r.wanted(product.Peercache+", "+kase) {
		return
	}
	figures, err := r.steadyRounds(ctx, kase, nodes, c)
	if err != nil {
		r.Fail(kase, err)
		return
	}
	r.Add(report.Row{Product: product.Peercache, Case: kase, Rounds: r.Rounds, Figures: figures})
}

// steadyRounds returns sums of all replicas and rounds. late_longest_ms shows how hard the fault has hit a process.
func (r *Run) steadyRounds(ctx context.Context, kase string, nodes int, c steadyCase) (map[string]float64, error) {
	figures := make(map[string]float64)
	var rounds [][]seen
	for round := range r.Rounds {
		r.Log("%s, round %d of %d", kase, round+1, r.Rounds)
		results, err := steadyRound(ctx, nodes, c)
		if err != nil {
			return nil, err
		}
		rounds = append(rounds, results)
		for _, s := range results {
			figures["members_dropped"] += float64(s.Drops)
			figures["pause_recoveries"] += float64(s.Recoveries)
			figures["calls_failed"] += r.countFailed(kase, s.All()...)
			for _, calls := range s.All() {
				figures["calls"] += float64(calls.Took.Total)
				figures["calls_longest_ms"] = max(figures["calls_longest_ms"], millis(calls.Took.Longest))
				figures["late_longest_ms"] = max(figures["late_longest_ms"], millis(calls.Late))
			}
		}
	}
	r.addChecks(kase, figures, rounds)
	return figures, nil
}

func steadyRound(ctx context.Context, nodes int, c steadyCase) ([]seen, error) {
	const lead = 250 * time.Millisecond // so that the fault meets calls in flight
	var g proc.Group
	defer g.Stop()
	rs, err := startReplicas(ctx, &g, hang.Open{Replicas: nodes, For: lead + c.lasts + aftermath})
	if err != nil {
		return nil, err
	}
	return rs.callDuring(ctx, func(ctx context.Context, all []*proc.Child) error {
		time.Sleep(lead)
		ctx, cancel := context.WithTimeout(ctx, c.lasts)
		defer cancel()
		return c.fault(ctx, all)
	})
}

// allPaused pauses all replicas until ctx ends, as when their virtual machine is paused.
func allPaused(ctx context.Context, all []*proc.Child) error {
	return together(all, func(_ int, c *proc.Child) error { return c.Throttle(ctx, time.Hour, time.Hour) })
}

// busyMachine keeps other processes busy until the deadline of ctx.
func busyMachine(ctx context.Context, _ []*proc.Child) error {
	var g proc.Group
	defer g.Stop()
	var busy []*proc.Child
	for i := range busyProcesses {
		c, err := g.Start(busyRole, proc.Options{Name: fmt.Sprint("busy ", i)})
		if err != nil {
			return err
		}
		busy = append(busy, c)
	}
	until, _ := ctx.Deadline()
	return together(busy, func(_ int, c *proc.Child) error {
		return ask(context.WithoutCancel(ctx), c, doSpin, until, nil, longestFault+time.Minute)
	})
}

func newBusy() (map[string]proc.Handler, func()) {
	spin := func(until time.Time) (any, error) {
		for time.Now().Before(until) {
			continue
		}
		return nil, nil
	}
	return map[string]proc.Handler{doSpin: proc.Handle(spin)}, nil
}
