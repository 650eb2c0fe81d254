package bench

import (
	"context"
	"time"

	"github.com/peercache/peercache/bench/internal/footprint"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/report"
)

// collector measures one garbage collection beside entries of 400 bytes with keys of 32 and a time to
// live. peercache and otter take turns. Overwrites scatter the entries over the heap, as time does.
func collector(ctx context.Context, r *Run) error {
	const patience = 5 * time.Minute
	q := footprint.Question{Entries: 1_000_000, KeyLen: 32, TTL: time.Hour}
	if r.Quick {
		q.Entries /= 10
	}
	names := []string{footprint.Peercache, footprint.Otter}
	children := make([]*proc.Child, len(names))
	for i, name := range names {
		c, err := r.Group.Start(memoryRole, proc.Options{Name: name})
		if err != nil {
			return err
		}
		defer c.Stop()
		children[i], q.Name = c, name
		if err := ask(ctx, c, footprint.DoFill, q, new(footprint.Filled), patience); err != nil {
			return err
		}
	}
	if err := r.collections(ctx, "just filled", names, children); err != nil {
		return err
	}
	for _, c := range children {
		if err := ask(ctx, c, footprint.DoChurn, struct{}{}, nil, patience); err != nil {
			return err
		}
	}
	return r.collections(ctx, "overwritten at random", names, children)
}

// collections adds a row for each process. The last one is the base.
func (r *Run) collections(ctx context.Context, kase string, names []string, children []*proc.Child) error {
	ms := make([][]float64, len(children))
	for range r.Rounds {
		for i, c := range children {
			var took time.Duration
			if err := ask(ctx, c, footprint.DoCollect, struct{}{}, &took, time.Minute); err != nil {
				return err
			}
			ms[i] = append(ms[i], took.Seconds()*1000)
		}
	}
	for i, name := range names {
		var ratios []float64
		for round, base := range ms[len(ms)-1] {
			ratios = append(ratios, ms[i][round]/base)
		}
		r.Add(report.Row{Product: name, Case: kase, Rounds: r.Rounds, Figures: map[string]float64{
			"gc_cycle_cpu_ms": report.Median(ms[i]), "time_over_otter": report.Median(ratios),
		}})
	}
	return nil
}
