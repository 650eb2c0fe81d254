package bench

import (
	"context"
	"fmt"
	"slices"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// pacedCallers is the most calls that a process has in flight at a fixed rate. Further ones wait, and
// their wait counts.
const pacedCallers = 128

var rateShares = []struct {
	kase  string
	share float64
}{{"a quarter of Redis's limit", 0.25}, {"half of Redis's limit", 0.5}}

// atRates gives all products the same number of calls a second.
func (s shop) atRates(ctx context.Context, r *Run) error {
	s.backups = []int{1}
	s.rivals = []shopEntry{{name: product.NoCache}}
	products := s.open(ctx, r, s.entries(ctx, r)...)
	redis := plainRedis.in(products)
	if redis == nil {
		r.Note("it is left out: the rates are shares of what %s can do", plainRedis.name)
		return nil
	}
	limit, err := limitOf(ctx, r, redis)
	if err != nil {
		return fmt.Errorf("finding the limit of Redis: %w", err)
	}
	var field []*entrant
	for _, at := range rateShares {
		for _, p := range products {
			field = append(field, &entrant{name: p.name, kase: at.kase, run: func(ctx context.Context, t load.Task) (measured, error) {
				t.Rate = at.share * limit / float64(s.replicas)
				return p.run(ctx, t)
			}})
		}
	}
	r.Time *= 4
	if err := r.contest(ctx, field, []int{pacedCallers}); err != nil {
		return err
	}
	for _, e := range slices.DeleteFunc(slices.Clone(field), func(e *entrant) bool { return e.gone }) {
		row := sessionsRow(e, find(field, plainRedis.name, e.kase, false), find(field, cachingRedis.name, e.kase, false), pacedCallers)
		row.Callers, row.Ratio = 0, 0 // the rate is given
		r.Add(row)
	}
	return nil
}

// limitOf returns the calls a second of callers that never rest.
func limitOf(ctx context.Context, r *Run, e *entrant) (float64, error) {
	var rates []float64
	for range r.Rounds {
		m, err := e.run(ctx, load.Task{Callers: shoppers, For: 2 * r.Time, Warm: r.Time / 2})
		if err != nil {
			return 0, err
		}
		rates = append(rates, m.PerSecond())
	}
	return report.Median(rates), nil
}
