package bench

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/member"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

const (
	// slow is what the reference user takes for a miss.
	slow = 50 * time.Millisecond
	// withReplica is the case of Redis that has two copies, as peercache has. No set waits for the replica.
	withReplica = "with a replica"
	// mayBeStale is the case of Redis with client-side caching: no write waits for its invalidations.
	mayBeStale = "reads may be stale"
	// shoppers is the number of callers in each process of a shop.
	shoppers = 22
)

// shop is processes that share sessions. No process is pinned.
type shop struct {
	replicas, sessions int
	others             []string // rivals beside Redis
	saturated          bool     // the callers never rest
}

// shopEntry is a product in a shop.
type shopEntry struct {
	name, kase       string
	servers, backups int
	// near is set if the processes keep copies, which take long to warm up.
	near bool
	// coherent is set if the product promises no stale read. One then fails the run.
	coherent bool
}

var (
	plainRedis      = shopEntry{name: product.RedisRueidis, servers: 1, coherent: true}
	replicatedRedis = shopEntry{name: product.RedisRueidis, kase: withReplica, servers: 2, coherent: true}
	cachingRedis    = shopEntry{name: product.RedisCaching, kase: mayBeStale, servers: 1, near: true}
)

func ourShop(ctx context.Context, r *Run) shopEntry {
	if r.canBackup(ctx) {
		return shopEntry{name: product.Peercache, kase: oneBackup, backups: 1, near: true, coherent: true}
	}
	return shopEntry{name: product.Peercache, kase: noBackup, near: true, coherent: true}
}

// measure saturates the processors. Redis alone is the base for time, and Redis with a replica for memory.
func (s shop) measure(ctx context.Context, r *Run) error {
	s.saturated = true
	entries := []shopEntry{ourShop(ctx, r), plainRedis, cachingRedis, replicatedRedis}
	for _, name := range s.others {
		entries = append(entries, shopEntry{name: name, near: name == product.GroupcacheGo})
	}
	field := s.open(ctx, r, entries...)
	r.Time *= 4
	if err := r.contest(ctx, field, []int{shoppers}); err != nil {
		return err
	}
	base, replicated := plainRedis.in(field), replicatedRedis.in(field)
	for _, e := range field {
		if e.gone {
			continue
		}
		row := sessionsRow(e, base, cachingRedis.in(field), shoppers)
		row.Callers *= s.replicas
		if ours := entries[0].in(field); ours != e {
			ours.compareCPU(row.Figures, "peercache_over_this", e, shoppers)
		}
		rss := func(m *measured) float64 { return float64(m.RSS) / 1e6 }
		row.Figures["rss_mb"] = e.median(shoppers, rss)
		if replicated != nil && !replicated.gone {
			row.Figures["rss_ratio"] = e.median(shoppers, rss) / replicated.median(shoppers, rss)
		}
		r.Add(row)
	}
	return nil
}

func (p shopEntry) in(field []*entrant) *entrant { return find(field, p.name, p.kase, false) }

// open deploys the products that are wanted, and fills them with sessions.
func (s shop) open(ctx context.Context, r *Run, entries ...shopEntry) []*entrant {
	if r.Quick {
		s.sessions /= 10
	}
	if !product.FastJSON {
		r.Note("the comparison favours peercache: sonic does not support this platform, so the rivals decode with encoding/json")
	}
	var field []*entrant
	for _, p := range entries {
		field = append(field, s.enter(ctx, r, p))
	}
	return present(field...)
}

func (s shop) enter(ctx context.Context, r *Run, p shopEntry) *entrant {
	ledger, err := os.CreateTemp("", "peercache-ledger")
	if err != nil {
		r.Fail(p.name, err)
		return nil
	}
	defer func() { _, _ = ledger.Close(), os.Remove(ledger.Name()) }()
	l := layout{servers: p.servers, clients: s.replicas, backups: p.backups, near: true, sessions: s.sessions, callers: shoppers, saturated: s.saturated}
	e := r.enter(ctx, rival(p.name, false), l, p.kase, member.Work{Name: "sessions", Kind: member.Sessions, Keys: s.sessions, Ledger: ledger.Name()})
	if e == nil {
		return nil
	}
	run := e.run
	checked := func(ctx context.Context, t load.Task) (measured, error) {
		m, err := run(ctx, t)
		if err == nil && p.coherent && m.Stale > 0 {
			err = fmt.Errorf("%d of %d reads were stale", m.Stale, m.Reads)
		}
		return m, err
	}
	// The warm-up is a run of its own, so that its misses and the servers' time for it are not counted.
	e.run = func(ctx context.Context, t load.Task) (measured, error) {
		warm := load.Task{Callers: t.Callers, Rate: t.Rate, For: t.Warm}
		if p.near {
			warm.For = t.For
		}
		if _, err := checked(ctx, warm); err != nil {
			return measured{}, err
		}
		t.Warm = 0
		return checked(ctx, t)
	}
	return e
}

// sessionsRow compares with Redis without and with client-side caching. Either may be nil.
func sessionsRow(e, base, caching *entrant, callers int) report.Row {
	row, all := e.totalRow(callers, base), e.total(callers)
	share := func(part, all uint64) float64 { return float64(part) / float64(max(all, 1)) }
	row.Figures = map[string]float64{
		"cpu_s_per_million": row.CPU, "under_50ms_percent": 100 * (1 - share(all.Hist.Histogram().Over(slow), all.Ops)),
		"misses_percent": 100 * share(all.Missed, all.Reads), "stale_per_million_reads": 1e6 * share(all.Stale, all.Reads),
	}
	e.compareCPU(row.Figures, "ops_per_cpu_s_ratio", base, callers)
	e.compareCPU(row.Figures, "ops_per_cpu_s_ratio_to_caching", caching, callers)
	return row
}
