package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/bench/internal/links"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/cluster"
)

// bottleneck is what limits the writes of a curve.
type bottleneck struct {
	name            string
	setup           links.Setup
	size            int           // of a value
	inFlight        int           // so many calls of each replica reach the peak
	warmUp, counted time.Duration // of each point
}

var bottlenecks = []bottleneck{
	{"links", links.Setup{Megabits: 20}, 50_000, 8, 3 * time.Second, 3 * time.Second},
	{"processors", links.Setup{OneProcessor: true}, 400, 256, time.Second, 2 * time.Second},
}

// overload finds each product's peak with callers that wait, and then offers multiples of it without waiting.
func overload(ctx context.Context, r *Run) error {
	for _, b := range bottlenecks {
		for _, redis := range []bool{false, true} {
			b.setup.Redis = redis
			if err := b.measureCurve(ctx, r); err != nil {
				r.Fail(productIn(b.setup)+", "+b.name, err)
			}
			r.Group.Stop()
		}
	}
	return context.Cause(ctx)
}

type loadStep struct {
	name string
	links.Schedule
}

func (b bottleneck) steps(peak float64, quick bool) []loadStep {
	times := func(multiple float64) loadStep {
		each := peak / links.Replicas
		return loadStep{fmt.Sprint(multiple, " × the peak"), links.Schedule{Rate: multiple * each, RateAfter: each / 4}}
	}
	if quick {
		return []loadStep{times(2)}
	}
	steps := []loadStep{times(0.5), times(1), times(2), times(3)}
	if b.setup.OneProcessor && !b.setup.Redis { // go-redis refuses nothing
		steps = append(steps, loadStep{"retries at once", links.Schedule{InFlight: 2048, Retry: true}})
	}
	return steps
}

// measureCurve raises the load step by step, so the peak memory of a step is that of its own load.
func (b bottleneck) measureCurve(ctx context.Context, r *Run) error {
	atOnce := r.Rounds
	if b.setup.OneProcessor {
		atOnce = 1
	}
	rounds := r.openLabs(ctx, b.name, b.setup, atOnce)
	if rounds == nil {
		return nil
	}
	peak, err := b.measurePoint(ctx, r, rounds, "the peak", links.Schedule{InFlight: b.inFlight})
	if err != nil {
		return err
	}
	r.Add(peak)
	peakRate := peak.Figures["per_second"]
	for _, s := range b.steps(peakRate, r.Quick) {
		if !r.wantedCase(b.name + ", " + s.name) {
			continue
		}
		row, err := b.measurePoint(ctx, r, rounds, s.name, s.Schedule)
		if err != nil {
			return err
		}
		row.Ratio = row.Figures["per_second"] / max(peakRate, 1)
		r.Add(row)
	}
	return nil
}

// measurePoint makes all rounds of one load.
func (b bottleneck) measurePoint(ctx context.Context, r *Run, rounds labs, name string, s links.Schedule) (report.Row, error) {
	s.For, s.CountFrom, s.Deadline = b.warmUp+b.counted, b.warmUp, cluster.DefaultRequestTimeout
	row := report.Row{Product: productIn(b.setup), Case: b.name + ", " + name}
	r.Log("%s", productAndCase(row))
	var all []links.Outcome
	for range r.Rounds / len(rounds) {
		outcomes, err := rounds.call(ctx, links.Load{Schedule: s, Writers: links.Replicas, Size: b.size})
		if err != nil {
			return row, err
		}
		all = append(all, outcomes...)
	}
	r.recordRounds(&row, all)
	for _, o := range all {
		done := float64(o.Writes.Done)
		row.Record("per_second", done/b.counted.Seconds())
		row.Record("peak_rss_mb", float64(o.PeakRSS)/1e6)
		if done > 0 {
			row.Record(cpuFigure, micros(o.CPU)/done)
		}
		if s.Rate > 0 {
			row.Set("offered_per_second", s.Rate*links.Replicas)
			row.Record("recovery_ms", millis(max(o.Writes.TroubleUntil-s.For, 0)))
		}
	}
	return row, nil
}
