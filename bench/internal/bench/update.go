package bench

import (
	"context"
	"time"

	"github.com/peercache/peercache/bench/internal/member"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// updateCallers is how many callers each of the three processes has.
const updateCallers = 21

// update measures three processes that all read and write one key. With peercache one of them owns
// it. Redis has a replica, and memcached has none.
func update(ctx context.Context, r *Run) error {
	work := member.Work{Name: "update", Kind: member.Update}
	var field []*entrant
	enter := func(name string, tls bool, kase string, servers, backups int) {
		l := layout{servers: servers, clients: 3, backups: backups, near: true, callers: updateCallers}
		field = append(field, present(r.enter(ctx, rival(name, tls), l, kase, work))...)
	}
	if r.canBackup(ctx) {
		enter(product.Peercache, false, oneBackup, 0, 1)
		enter(product.Peercache, true, oneBackup, 0, 1)
	}
	enter(product.RedisGoRedis, false, oneBackup, 2, 1)
	enter(product.Peercache, false, noBackup, 0, 0)
	enter(product.MemcachedGo, false, noBackup, 1, 0)
	if err := r.contest(ctx, field, []int{updateCallers}); err != nil {
		return err
	}
	base := find(field, product.RedisGoRedis, oneBackup, false)
	for _, e := range field {
		if !e.gone {
			r.Add(updateRow(e, base))
		}
	}
	return nil
}

// updateRow adds the smallest share of a process, and the longest call, of the worst round.
func updateRow(e, base *entrant) report.Row {
	least, longest := 1.0, time.Duration(0)
	for _, m := range e.got[updateCallers] {
		least, longest = min(least, float64(m.Least)/float64(m.Ops)), max(longest, m.Hist.Longest)
	}
	row := e.row(updateCallers, base)
	row.Callers *= 3
	row.Figures = map[string]float64{"least_share": least, "longest_ms": micros(longest) / 1000}
	return row
}
