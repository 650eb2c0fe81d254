package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/bench/internal/delay"
	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/report"
)

const (
	// oneWay is about what a packet takes between two machines of a data centre.
	oneWay = 250 * time.Microsecond
	// delayedRate is the calls a second of all replicas. It leaves the processors mostly idle, so the
	// latency is that of the network.
	delayedRate = 10_000
	// bareRoundTrip is the row that measures the delay itself.
	bareRoundTrip = "a bare round trip"
)

// delayed times the reads and writes of a shop whose processes are a network apart.
func delayed(ctx context.Context, r *Run) error {
	s := shop{replicas: 3, sessions: 100_000, backups: []int{1, 2}, delay: oneWay}
	products := s.open(ctx, r, s.entries(ctx, r)...)
	r.Time *= 4
	for _, e := range products {
		// At the fixed rate, a client-side cache would take minutes to fill.
		if _, err := e.run(ctx, load.Task{Callers: pacedCallers, For: r.Time, Warm: r.Time / 5}); err != nil {
			return fmt.Errorf("%s: %w", e.label(), err)
		}
		run := e.run
		e.run = func(ctx context.Context, t load.Task) (measured, error) {
			t.Rate = delayedRate / float64(s.replicas)
			m, err := run(ctx, t)
			if err != nil {
				return m, err
			}
			return m, checkDelayed(m.WriteHist)
		}
	}
	bare := &entrant{name: bareRoundTrip, run: bareRoundTrips}
	if err := r.contest(ctx, append(products, bare), []int{pacedCallers}); err != nil {
		return err
	}
	for _, e := range products {
		if !e.gone {
			r.Add(delayedRow(e))
		}
	}
	if !bare.gone {
		row := bare.row(pacedCallers, nil)
		r.Add(report.Row{Product: bareRoundTrip, Rounds: row.Rounds, P50: row.P50, P99: row.P99, P999: row.P999})
	}
	return nil
}

func bareRoundTrips(ctx context.Context, t load.Task) (measured, error) {
	o, err := delay.Dialer{OneWay: oneWay}.RoundTrips(ctx, load.Task{For: t.For / 4})
	if err != nil {
		return measured{}, err
	}
	return measured{Outcome: o}, checkDelayed(o.Hist)
}

// checkDelayed takes the times of calls that need another process. If they are shorter than a round trip,
// the product has a connection without the delay. The fastest twentieth is left out, because a write
// may share its round trip with an earlier one.
func checkDelayed(took latency.Sparse) error {
	if fast := took.Histogram().At(0.05); fast < 2*oneWay {
		return fmt.Errorf("a twentieth of the calls that need another process took at most %v, although the delay is %v each way", fast, oneWay)
	}
	return nil
}

// delayedRow has the median over the rounds of each percentile.
func delayedRow(e *entrant) report.Row {
	all := e.total(pacedCallers)
	figures := map[string]float64{
		"rss_mb":                  e.residentMB(pacedCallers),
		"stale_per_million_reads": 1e6 * float64(all.Stale) / float64(all.Reads),
	}
	for name, share := range map[string]float64{"p50_us": 0.5, "p99_us": 0.99, "p999_us": 0.999} {
		figures["read_"+name] = e.median(pacedCallers, func(m *measured) float64 { return micros(m.ReadHist.Histogram().At(share)) })
		figures["write_"+name] = e.median(pacedCallers, func(m *measured) float64 { return micros(m.WriteHist.Histogram().At(share)) })
	}
	return report.Row{
		Product: e.name, Case: e.kase, Rounds: len(e.got[pacedCallers]),
		Ops: e.median(pacedCallers, (*measured).PerSecond), Figures: figures,
	}
}
