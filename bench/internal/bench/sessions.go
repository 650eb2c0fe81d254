package bench

import (
	"context"
	"time"

	"github.com/peercache/peercache/bench/internal/member"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// slow is what the reference user takes for a miss.
const slow = 50 * time.Millisecond

// withReplica is the case of Redis that has two copies, as peercache has. No set waits for the replica.
const withReplica = "with a replica"

// shop is processes that share sessions. All processors are for all of them, and are saturated.
type shop struct {
	replicas, sessions int
	others             []string // rivals beside Redis
}

// measure takes Redis alone as the base for time, and Redis with a replica as the base for memory.
func (s shop) measure(ctx context.Context, r *Run) error {
	const perClient = 22
	if r.Quick {
		s.sessions /= 10
	}
	work := member.Work{Name: "sessions", Kind: member.Sessions, Keys: s.sessions}
	var field []*entrant
	enter := func(name, kase string, servers, backups int) {
		l := layout{servers: servers, clients: s.replicas, backups: backups, near: true, sessions: s.sessions, callers: perClient}
		field = append(field, present(r.enter(ctx, rival(name, false), l, kase, work))...)
	}
	if r.canBackup(ctx) {
		enter(product.Peercache, oneBackup, 0, 1)
	} else {
		enter(product.Peercache, noBackup, 0, 0)
	}
	enter(product.RedisRueidis, "", 1, 0)
	enter(product.RedisRueidis, withReplica, 2, 0)
	for _, name := range s.others {
		enter(name, "", 0, 0)
	}
	r.Time *= 4
	r.Warm = r.Time // near copies of the last round have ended, and are fetched anew
	if err := r.contest(ctx, field, []int{perClient}); err != nil {
		return err
	}
	base, replicated := find(field, product.RedisRueidis, "", false), find(field, product.RedisRueidis, withReplica, false)
	for _, e := range field {
		if e.gone || len(e.got[perClient]) == 0 {
			continue
		}
		row := e.row(perClient, base)
		row.Callers *= s.replicas
		row.Figures = sessionFigures(e, base, perClient)
		if replicated != nil && !replicated.gone {
			row.Figures["rss_ratio"] = row.Figures["rss_mb"] / sessionFigures(replicated, nil, perClient)["rss_mb"]
		}
		r.Add(row)
	}
	return nil
}

func sessionFigures(e, base *entrant, callers int) map[string]float64 {
	var rss, missed, perCPU, times []float64
	over, total := uint64(0), uint64(0)
	for i, m := range e.got[callers] {
		rss = append(rss, float64(m.RSS)/1e6)
		missed = append(missed, m.Missed)
		perCPU = append(perCPU, opsPerCPU(&m))
		if base != nil && i < len(base.got[callers]) {
			times = append(times, opsPerCPU(&m)/opsPerCPU(&base.got[callers][i]))
		}
		over += m.Hist.Histogram().Over(slow)
		total += m.Ops
	}
	f := map[string]float64{
		"rss_mb": report.Median(rss), "misses_percent": 100 * report.Median(missed),
		"cpu_s_per_million": 1e6 / report.Median(perCPU), "under_50ms_percent": 100 * (1 - float64(over)/float64(max(total, 1))),
	}
	if len(times) > 0 {
		f["ops_per_cpu_s_ratio"] = report.Median(times)
	}
	return f
}

func opsPerCPU(m *measured) float64 { return float64(m.Ops) / (m.CPU + m.ServerCPU).Seconds() }
