package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/peercache/peercache/bench/internal/hang"
	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/cluster"
)

const hangRole = "hang"

// fault says how the sick replica runs: it is paused for a part of each period.
type fault struct {
	kase           string
	paused, period time.Duration
}

var faults = []fault{
	{"paused", time.Hour, time.Hour},
	{"a tenth of the time", 90 * time.Millisecond, 100 * time.Millisecond}, // the period of a container's processor limit
	{"paused 300 ms of each second", 300 * time.Millisecond, time.Second},
}

// hanging measures what one sick replica of three costs the two others. Each round has a new cluster.
// Counts are sums of all rounds, and the longest call is that of all rounds.
func hanging(ctx context.Context, r *Run) error {
	for _, backups := range []int{1, 2} {
		for _, f := range faults {
			kase := backupCases[backups] + ", " + f.kase
			if !r.wanted(product.Peercache + ", " + kase) {
				continue
			}
			if err := r.hangRounds(ctx, kase, f, backups); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Run) hangRounds(ctx context.Context, kase string, f fault, backups int) error {
	var rounds [][]hang.Outcome
	for round := range r.Rounds {
		r.Log("%s, round %d of %d", kase, round+1, r.Rounds)
		healthy, err := r.withFault(ctx, f, backups)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			r.Fail(kase, err)
		}
		if healthy != nil {
			rounds = append(rounds, healthy)
		}
	}
	if len(rounds) > 0 {
		r.Add(r.hangRow(kase, rounds))
	}
	return nil
}

// withFault lets three replicas make calls while the last has a fault. It returns what the others saw.
func (r *Run) withFault(ctx context.Context, f fault, backups int) ([]hang.Outcome, error) {
	var g proc.Group
	defer g.Stop()
	o := hang.Open{Replicas: 3, Backups: backups, For: 10 * r.Time}
	replicas, err := startReplicas(ctx, &g, o)
	if err != nil {
		return nil, err
	}
	healthy, sick := replicas[:o.Replicas-1], replicas[o.Replicas-1]
	outcomes, errs := make([]hang.Outcome, len(healthy)), make([]error, len(healthy))
	faulty, cure := context.WithCancel(ctx)
	var calling, sickness sync.WaitGroup // the questions have a time limit, and the fault ends with cure
	var pausing error
	sickness.Go(func() { _ = ask(ctx, sick, hang.DoCall, nil, nil, o.For+time.Minute) })
	sickness.Go(func() { pausing = sick.Throttle(faulty, f.paused, f.period) })
	for i, c := range healthy {
		calling.Go(func() {
			if errs[i] = ask(ctx, c, hang.DoCall, nil, &outcomes[i], o.For+time.Minute); errs[i] == nil {
				errs[i] = ask(ctx, c, hang.DoCheck, nil, nil, time.Minute)
			}
		})
	}
	calling.Wait()
	cure()
	sickness.Wait()
	if pausing != nil {
		return nil, pausing
	}
	return outcomes, errors.Join(errs...)
}

func startReplicas(ctx context.Context, g *proc.Group, o hang.Open) (replicas []*proc.Child, _ error) {
	for o.Index = range o.Replicas {
		c, err := g.Start(hangRole, proc.Options{Name: fmt.Sprint("replica ", o.Index)})
		if err != nil {
			return nil, err
		}
		var addr string
		if err := ask(ctx, c, hang.DoOpen, o, &addr, openFor); err != nil {
			return nil, err
		}
		replicas, o.Join = append(replicas, c), append(o.Join, addr)
	}
	askAll := func(do string) error {
		return together(replicas, func(_ int, c *proc.Child) error { return ask(ctx, c, do, nil, nil, prepareFor) })
	}
	if err := askAll(hang.DoFill); err != nil {
		return nil, err
	}
	if err := sleepUntil(ctx, leasesEnd(cluster.DefaultNearTTL)); err != nil {
		return nil, err
	}
	return replicas, askAll(hang.DoWarm)
}

// hangRow sums up the rounds of a fault. A note names the cause of a failed call.
func (r *Run) hangRow(kase string, rounds [][]hang.Outcome) report.Row {
	figures := make(map[string]float64)
	var p99 []float64
	for _, healthy := range rounds {
		var reads latency.Histogram
		for _, o := range healthy {
			reads.Merge(o.Reads.Took.Histogram())
			figures["member_changes"] += float64(o.Changes)
			for name, c := range map[string]hang.Calls{"reads": o.Reads, "logins": o.Logins, "logouts": o.Logouts} {
				figures[name] += float64(c.Took.Total)
				figures[name+"_failed"] += float64(c.Failed)
				figures[name+"_longest_ms"] = max(figures[name+"_longest_ms"], micros(c.Took.Longest)/1000)
				if c.Failed > 0 {
					r.Note("%s: one of the %s failed with: %s", kase, name, c.Error)
				}
			}
		}
		figures["reads_over_50ms"] += float64(reads.Over(slow))
		p99 = append(p99, micros(reads.At(0.99))/1000)
	}
	figures["reads_p99_ms"] = report.Median(p99)
	return report.Row{Product: product.Peercache, Case: kase, Rounds: len(rounds), Figures: figures}
}
