package bench

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/replay"
	"github.com/peercache/peercache/bench/internal/report"
)

const (
	queriesFigure    = "queries_per_thousand_reads"
	remoteHitsFigure = "remote_hits_per_thousand_reads"
)

// replayTraces replays each of the user's trace files with each size of values.
func replayTraces(ctx context.Context, r *Run) error {
	if r.Traces == "" {
		r.Note("it is left out, because -traces names no file")
		return nil
	}
	var traces []replay.Trace
	for path := range strings.SplitSeq(r.Traces, ",") {
		trace, err := replay.ReadTrace(path)
		if err != nil {
			return err
		}
		traces = append(traces, trace)
	}
	var workloads []replay.Workload
	for _, size := range replay.Sizes() {
		for _, trace := range traces {
			w := replay.Workload{Trace: trace, Size: size}
			if r.wantedCase(w.Name()) {
				workloads = append(workloads, w)
			}
		}
	}
	var all []report.Row
	for round := range r.rounds() {
		r.Log("round %d of %d", round+1, r.Rounds)
		all = addRound(all, r.replayRound(ctx, workloads))
		if ctx.Err() != nil {
			break
		}
	}
	r.Add(all...)
	return nil
}

// replayRound replays each workload with each product. A replay makes one read at a time, and only its counts matter,
// so each CPU runs one.
func (r *Run) replayRound(ctx context.Context, workloads []replay.Workload) []report.Row {
	products := slices.DeleteFunc(product.Replayers(), func(p product.Replayer) bool { return !r.wanted(p.Name) })
	rows := make([]report.Row, len(products)*len(workloads))
	seed := rand.Uint64()
	var replays errgroup.Group
	replays.SetLimit(runtime.GOMAXPROCS(0))
	for i := range rows {
		p, w := products[i%len(products)], workloads[i/len(products)]
		replays.Go(func() error { // ends with the trace, or with ctx
			result, err := p.Run(ctx, w, seed)
			if err != nil {
				r.Fail(p.Name+", "+w.Name(), err)
				return nil
			}
			rows[i] = report.Row{Product: p.Name, Case: w.Name()}
			rows[i].Set(queriesFigure, result.Queries)
			if p.Name != product.ExactLRU {
				rows[i].Set(remoteHitsFigure, result.RemoteHits)
			}
			return nil
		})
	}
	_ = replays.Wait() // each has reported its own failure
	return slices.DeleteFunc(rows, func(row report.Row) bool { return row.Product == "" })
}
