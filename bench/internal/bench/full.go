package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

const mebibyte = 1 << 20

// fullNode writes new keys until a node has evicted its entries several times over. Redis gets the same
// writes, and evicts once it has as many keys as the node. The peak of one long run is the figure, so
// there are no rounds.
func fullNode(ctx context.Context, r *Run) error {
	budget := 256 * mebibyte
	if r.Quick {
		budget /= 4
	}
	writes := 3 * budget / (load.KeyLen + load.ValueLen)
	return r.withPairs(ctx, oneNode, []string{"-memory", fmt.Sprintf("%dMiB", budget/mebibyte)}, func(pairs []pair) error {
		theirs, ours := pairs[0].servers[0], pairs[0].servers[1]
		row, err := overfill(ctx, ours, 0, writes)
		if err != nil {
			return fmt.Errorf("%s: %w", ours.Name, err)
		}
		keys := int(row.Figures["keys"])
		if err := limitTo(ctx, theirs, keys); err != nil {
			return fmt.Errorf("%s: %w", theirs.Name, err)
		}
		base, err := overfill(ctx, theirs, keys, writes)
		if err != nil {
			return fmt.Errorf("%s: %w", theirs.Name, err)
		}
		row.Figures["memory_mib"] = float64(budget / mebibyte)
		row.Figures["rss_ratio"] = row.Figures["peak_rss_mib"] / base.Figures["peak_rss_mib"]
		r.Add(base, row)
		return nil
	})
}

func setRange(ctx context.Context, s *product.Server, from, to int) error {
	return fill(ctx, s, to-from, func(p redis.Pipeliner, i int) {
		key := load.Key(from + i)
		p.Set(ctx, key, load.Value(key), 0)
	})
}

// limitTo fills Redis with that many keys, and makes what it then uses its limit.
func limitTo(ctx context.Context, s *product.Server, keys int) error {
	if err := setRange(ctx, s, 0, keys); err != nil {
		return err
	}
	info, err := s.Client.InfoMap(ctx, "memory").Result()
	if err != nil {
		return err
	}
	return errors.Join(
		s.Client.ConfigSet(ctx, "maxmemory-policy", "allkeys-lru").Err(),
		s.Client.ConfigSet(ctx, "maxmemory", info["Memory"]["used_memory"]).Err())
}

// overfill sets the keys of a range, which must not all fit.
func overfill(ctx context.Context, s *product.Server, from, to int) (report.Row, error) {
	before, err := s.Usage()
	if err != nil {
		return report.Row{}, err
	}
	start := time.Now()
	if err := setRange(ctx, s, from, to); err != nil {
		return report.Row{}, err
	}
	took, writes := time.Since(start), float64(to-from)
	after, err := s.Usage()
	if err != nil {
		return report.Row{}, err
	}
	keys, err := s.Client.DBSize(ctx).Result()
	if err == nil && (keys == 0 || keys > int64(to/2)) {
		err = fmt.Errorf("it has %d of %d keys, so it is not full", keys, to)
	}
	return report.Row{
		Product: s.Name, Rounds: 1, Ops: writes / took.Seconds(), CPU: micros(after.CPU-before.CPU) / writes,
		Figures: map[string]float64{"keys": float64(keys), "peak_rss_mib": float64(after.PeakRSS) / mebibyte},
	}, err
}
