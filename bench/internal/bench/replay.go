package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"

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
	// There is one read at a time, so further threads would only add the CPU time of their search for work.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, size := range replay.Sizes() {
		for _, trace := range traces {
			w := replay.Workload{Trace: trace, Size: size}
			if !r.wantedCase(w.Name()) {
				continue
			}
			if err := r.replayWorkload(ctx, w); err != nil {
				r.Fail(w.Name(), err)
			}
		}
	}
	return nil
}

func (r *Run) replayWorkload(ctx context.Context, w replay.Workload) error {
	products := slices.DeleteFunc(product.Replayers(), func(p product.Replayer) bool { return !r.wanted(p.Name) })
	rows := make([]report.Row, len(products))
	for range r.Rounds {
		seed := rand.Uint64()
		for i, p := range products {
			runtime.GC() // of the previous product's heap
			result, err := p.Run(ctx, w, seed)
			if err != nil {
				return fmt.Errorf("%s: %w", p.Name, err)
			}
			r.Log("%s: %s makes %.0f queries per 1,000 reads", w.Name(), p.Name, result.Queries)
			row := &rows[i]
			row.Product, row.Case = p.Name, w.Name()
			row.Rounds++
			row.Record(queriesFigure, result.Queries)
			if p.Name != product.ExactLRU {
				row.Record(remoteHitsFigure, result.RemoteHits)
				row.Record(cpuFigure, micros(result.CPU))
			}
		}
	}
	r.Add(rows...)
	return nil
}

func replaySummary(all results) *report.Table {
	t := &report.Table{Head: []string{"queries per 1,000 reads", "peercache", "Redis", "groupcache-go", "one exact LRU", "peercache ÷ Redis"}}
	for _, ours := range all.where(func(r report.Row) bool { return r.Product == product.Peercache }) {
		cells := []any{ours.Case}
		for _, p := range product.Replayers() {
			cells = append(cells, cell(all.row(p.Name, ours.Case), queriesFigure))
		}
		t.Add(append(cells, quotient(ours, all.row(product.RedisLFU, ours.Case), queriesFigure))...)
	}
	return t
}
