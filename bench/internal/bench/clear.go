package bench

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// The names and numbers that Vendure 3.8.2 uses with its RedisCachePlugin and its default session strategy.
const (
	sessionPrefix = "vendure-cache:vendure-session-cache:"
	sessionTag    = "vendure-cache:ztag:DefaultSessionCacheStrategy"
	oldSessionTag = "vendure-cache:tag:DefaultSessionCacheStrategy"
	sessionTTL    = 24 * time.Hour
	clearBatch    = 1000
)

// clearSessions measures how long a shop waits until all its sessions are removed. Each round fills the
// servers again.
func clearSessions(ctx context.Context, r *Run) error {
	count := 500_000
	if r.Quick {
		count = 20_000
	}
	shop, err := load.NewShop(load.Samples)
	if err != nil {
		return err
	}
	sessions := make([][]byte, count)
	for i := range sessions {
		if sessions[i], err = json.Marshal(shop.Session(i)); err != nil {
			return err
		}
	}
	flags := []string{"-memory", "1GiB", "-redis-cache", sessionPrefix + "*=sessions,tags=user.id"}
	return r.withPairs(ctx, oneAndThree, flags, func(pairs []pair) error {
		var field []*entrant // each base, followed by the entrant that is compared with it
		for _, p := range pairs {
			for _, s := range p.servers {
				field = append(field, &entrant{name: s.Name, kase: p.kase, run: func(ctx context.Context, _ load.Task) (measured, error) {
					took, err := fillAndClear(ctx, s, sessions)
					return measured{Outcome: load.Outcome{Took: took}}, err
				}})
			}
		}
		if err := r.contest(ctx, field, []int{1}); err != nil {
			return err
		}
		for two := range slices.Chunk(field, 2) {
			if !two[0].gone && !two[1].gone {
				r.Add(clearRow(two[0], two[0], count), clearRow(two[1], two[0], count))
			}
		}
		return nil
	})
}

// fillAndClear stores the sessions, and returns how long it takes to clear them. It counts the keys
// before and afterwards.
func fillAndClear(ctx context.Context, s *product.Server, sessions [][]byte) (time.Duration, error) {
	byTag, keys := s.Name == product.Redis, len(sessions)
	if byTag {
		keys++
	}
	err := fill(ctx, s, len(sessions), func(p redis.Pipeliner, i int) {
		key := sessionPrefix + load.Key(i)
		p.Set(ctx, key, sessions[i], sessionTTL)
		if byTag { // the plugin's script leaves this behind
			p.ZAdd(ctx, sessionTag, redis.Z{Score: float64(time.Now().Add(sessionTTL).UnixMilli()), Member: key})
		}
	})
	if err == nil {
		err = s.Has(ctx, keys)
	}
	if err != nil {
		return 0, err
	}
	start := time.Now()
	if byTag {
		err = clearAsPlugin(ctx, s.Client)
	} else {
		err = s.Client.Do(ctx, "PEERCACHE.CLEAR", sessionPrefix+"*").Err()
	}
	took := time.Since(start)
	if err != nil {
		return 0, err
	}
	return took, s.Has(ctx, 0)
}

// clearAsPlugin sends the commands of the plugin's invalidateTags, one batch after the other.
func clearAsPlugin(ctx context.Context, c *redis.Client) error {
	for {
		keys, err := c.ZRange(ctx, sessionTag, 0, clearBatch-1).Result()
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return c.SRandMemberN(ctx, oldSessionTag, clearBatch).Err()
		}
		_, err = c.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.ZRem(ctx, sessionTag, keys)
			p.Del(ctx, keys...)
			return nil
		})
		if err != nil {
			return err
		}
	}
}

func clearRow(e, base *entrant, sessions int) report.Row {
	var ms, ratio []float64
	for round, m := range e.got[1] {
		ms = append(ms, micros(m.Took)/1000)
		ratio = append(ratio, float64(base.got[1][round].Took)/float64(m.Took))
	}
	return report.Row{
		Product: e.name, Case: e.kase, Rounds: len(ms), Ratio: report.Median(ratio),
		Figures: map[string]float64{"clear_ms": report.Median(ms), "sessions": float64(sessions)},
	}
}
