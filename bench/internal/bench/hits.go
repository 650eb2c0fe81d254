package bench

import (
	"context"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/local"
	"github.com/peercache/peercache/bench/internal/proc"
)

const (
	localRole    = "local"
	hitFigure    = "ns_per_get"
	getCPUFigure = "cpu_ns_per_get"
)

var hitCallers = []int{1, 2, 8}

func newLocal() (map[string]proc.Handler, func()) { return local.New() }

// hits measures hits in the own process. Every product has a process and all
// processors to itself while it is measured, and all entries fit. A map with a
// lock is the base.
func hits(ctx context.Context, r *Run) error {
	entries := 100_000
	if r.Quick {
		entries = 20_000
	}
	return r.compareGets(ctx, local.Names(), local.Base, entries, hitCallers)
}

// misses measures cache misses. One goroutine reads from a full cache, and uses a new key for each read.
func misses(ctx context.Context, r *Run) error {
	return r.compareGets(ctx, local.MissNames(), local.OtterMiss, 10_000, []int{1})
}

func (r *Run) compareGets(ctx context.Context, names []string, base string, entries int, callers []int) error {
	var field []*entrant
	for _, name := range names {
		if !r.wanted(name) && name != base {
			continue
		}
		c, err := r.Group.Start(localRole, proc.Options{Name: name})
		if err != nil {
			return err
		}
		if err := ask(ctx, c, local.DoOpen, local.Question{Name: name, Entries: entries}, nil, time.Minute); err != nil {
			r.Fail(name, err)
			c.Stop()
			continue
		}
		field = append(field, &entrant{name: name, run: func(ctx context.Context, t load.Task) (measured, error) {
			var m measured
			return m, ask(ctx, c, local.DoRun, t, &m.Outcome, t.For+time.Minute)
		}})
	}
	whole := r.Time
	r.Time /= 2
	defer func() { r.Time = whole }()
	if err := r.contest(ctx, field, callers); err != nil {
		return err
	}
	for _, row := range rows(field, find(field, base, "", false), callers) {
		row.P50, row.P99, row.P999 = 0, 0, 0 // single gets are not timed
		row.CPU, row.TLS = 0, nil            // there is nothing to encrypt
		for _, m := range find(field, row.Product, "", false).got[row.Callers] {
			row.Record(hitFigure, 1e9/m.PerSecond())
			row.Record(getCPUFigure, float64(m.CPU)/float64(m.Ops))
		}
		r.Add(row)
	}
	return nil
}
