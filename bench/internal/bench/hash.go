package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// fieldLens are the bytes of a short name and of a token.
var fieldLens = []int{10, load.KeyLen}

func hashCase(fieldLen int) string { return fmt.Sprintf("fields of %d bytes", fieldLen) }

// growingHash builds a hash with one HSET after the other, and compares the last tenth with the first.
func growingHash(ctx context.Context, r *Run) error {
	fields := 10_000
	if r.Quick {
		fields /= 5
	}
	return r.withPairs(ctx, oneNode, nil, func(pairs []pair) error {
		var field []*entrant
		tenths := make(map[*entrant][][]float64) // by round: microseconds for each HSET of a tenth
		for _, fieldLen := range fieldLens {
			for _, s := range pairs[0].servers {
				e := &entrant{name: s.Name, kase: hashCase(fieldLen)}
				e.run = func(ctx context.Context, _ load.Task) (measured, error) {
					took, err := buildHash(ctx, s, fields, fieldLen)
					tenths[e] = append(tenths[e], took)
					return measured{}, err
				}
				field = append(field, e)
			}
		}
		if err := r.contest(ctx, field, []int{1}); err != nil {
			return err
		}
		for _, e := range slices.DeleteFunc(field, func(e *entrant) bool { return e.gone }) {
			var first, last, ratio []float64
			for _, t := range tenths[e] {
				first, last, ratio = append(first, t[0]), append(last, t[len(t)-1]), append(ratio, t[len(t)-1]/t[0])
			}
			r.Add(report.Row{Product: e.name, Case: e.kase, Rounds: len(ratio), Figures: map[string]float64{
				"fields": float64(fields), "first_tenth_us": report.Median(first), "last_tenth_us": report.Median(last),
				"last_over_first": report.Median(ratio),
			}})
		}
		return nil
	})
}

// buildHash returns the microseconds of an HSET in each tenth. It checks the hash, and removes it.
func buildHash(ctx context.Context, s *product.Server, fields, fieldLen int) ([]float64, error) {
	const key = "hash"
	names := load.Keys(0, fields)
	for i, name := range names {
		names[i] = name[load.KeyLen-fieldLen:]
	}
	var took []float64
	done := 0
	for tenth := range slices.Chunk(names, fields/10) {
		start := time.Now()
		for _, name := range tenth {
			if err := s.Client.HSet(ctx, key, name, done).Err(); err != nil {
				return nil, err
			}
			done++
		}
		took = append(took, micros(time.Since(start))/float64(len(tenth)))
	}
	return took, errors.Join(checkHash(s.Client.HGetAll(ctx, key), names), s.Client.Del(ctx, key).Err())
}

func checkHash(reply *redis.MapStringStringCmd, names []string) error {
	got, err := reply.Result()
	if err != nil {
		return err
	}
	for i, name := range names {
		if len(got) != len(names) || got[name] != strconv.Itoa(i) {
			return fmt.Errorf("the hash has %d of %d fields, and field %d has the value %q", len(got), len(names), i, got[name])
		}
	}
	return nil
}
