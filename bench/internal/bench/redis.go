package bench

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

const (
	redisBenchmark = "redis-benchmark"
	redisClients   = 50
)

// redisLoad is one way to run redis-benchmark. That takes a number of requests and no time, so
// perSecond turns Options.Time into one.
type redisLoad struct {
	pipeline  int
	perSecond float64
}

var redisLoads = []redisLoad{{1, 150_000}, {16, 600_000}}

// redisRate is a line of redis-benchmark's output. The latencies are in microseconds.
type redisRate struct{ perSecond, p50, p99 float64 }

// redisEntrant is a server under one load. Its rates are by command, one for each round.
type redisEntrant struct {
	entrant
	rates map[string][]redisRate
}

// redisProtocol runs redis-benchmark against redis-server and cmd/peercache. No process is pinned.
func redisProtocol(ctx context.Context, r *Run) error {
	keys := 100_000
	if r.Quick {
		keys = 10_000
	}
	return r.withPairs(ctx, nil, func(pairs []pair) error {
		var all []*redisEntrant // each base, followed by the entrant that is compared with it
		var field []*entrant
		for _, p := range pairs {
			for _, s := range p.servers {
				if err := fillForBenchmark(ctx, s, keys); err != nil {
					return fmt.Errorf("%s, %s: %w", s.Name, p.kase, err)
				}
			}
			for _, l := range redisLoads {
				for _, s := range p.servers {
					e := l.entrant(s, p.kase, keys)
					all, field = append(all, e), append(field, &e.entrant)
				}
			}
		}
		if err := r.contest(ctx, field, []int{redisClients}); err != nil {
			return err
		}
		for _, command := range []string{"GET", "SET"} {
			for two := range slices.Chunk(all, 2) {
				if !two[0].gone && !two[1].gone {
					r.Add(two[0].rowOf(command, two[0]), two[1].rowOf(command, two[0]))
				}
			}
		}
		return nil
	})
}

// fillForBenchmark sets all keys that redis-benchmark draws from, so that each GET is a hit.
func fillForBenchmark(ctx context.Context, s *product.Server, keys int) error {
	err := fill(ctx, s, keys, func(p redis.Pipeliner, i int) { p.Set(ctx, fmt.Sprintf("key:%012d", i), "xxx", 0) })
	if err != nil {
		return err
	}
	return s.Has(ctx, keys)
}

func (l redisLoad) entrant(s *product.Server, kase string, keys int) *redisEntrant {
	e := &redisEntrant{rates: make(map[string][]redisRate)}
	e.name, e.kase = s.Name, fmt.Sprintf("-P %d, %s", l.pipeline, kase)
	e.run = func(ctx context.Context, t load.Task) (measured, error) {
		if _, err := l.run(ctx, s.Addr, keys, t.Warm); err != nil {
			return measured{}, err
		}
		rates, err := l.run(ctx, s.Addr, keys, t.For)
		if err != nil {
			return measured{}, err
		}
		for command, rate := range rates {
			e.rates[command] = append(e.rates[command], rate)
		}
		return measured{}, allHits(ctx, s)
	}
	return e
}

// run runs redis-benchmark once. That ends with status 1 at the first error reply.
func (l redisLoad) run(ctx context.Context, addr string, keys int, about time.Duration) (map[string]redisRate, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	requests := max(int(l.perSecond*about.Seconds()), 10*redisClients*l.pipeline)
	ctx, cancel := context.WithTimeout(ctx, 100*about+time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, redisBenchmark, "-h", host, "-p", port, "--csv", "-t", "get,set",
		"-c", strconv.Itoa(redisClients), "-P", strconv.Itoa(l.pipeline), "-r", strconv.Itoa(keys), "-n", strconv.Itoa(requests))
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", redisBenchmark, err, bytes.TrimSpace(said.Bytes()))
	}
	return parseRates(out)
}

// parseRates reads the output of redis-benchmark --csv, which must have a line for GET and one for SET.
func parseRates(out []byte) (map[string]redisRate, error) {
	lines, err := csv.NewReader(bytes.NewReader(out)).ReadAll()
	if err != nil || len(lines) != 3 || lines[1][0] != "SET" || lines[2][0] != "GET" {
		return nil, fmt.Errorf("%s has not measured SET and GET: %q", redisBenchmark, out)
	}
	rates := make(map[string]redisRate)
	for _, line := range lines[1:] {
		var numbers [3]float64
		for i, name := range []string{"rps", "p50_latency_ms", "p99_latency_ms"} {
			column := slices.Index(lines[0], name)
			if column < 0 {
				return nil, fmt.Errorf("%s prints no %s", redisBenchmark, name)
			}
			if numbers[i], err = strconv.ParseFloat(line[column], 64); err != nil {
				return nil, fmt.Errorf("%s: %w", redisBenchmark, err)
			}
		}
		rates[line[0]] = redisRate{numbers[0], 1000 * numbers[1], 1000 * numbers[2]}
	}
	return rates, nil
}

// allHits returns an error if the server has ever answered a GET with nil.
func allHits(ctx context.Context, s *product.Server) error {
	info, err := s.Client.InfoMap(ctx, "stats").Result()
	if err != nil {
		return err
	}
	if hits, misses := info["Stats"]["keyspace_hits"], info["Stats"]["keyspace_misses"]; misses != "0" || hits == "0" {
		return fmt.Errorf("INFO counts %q hits and %q misses", hits, misses)
	}
	return nil
}

func (e *redisEntrant) rowOf(command string, base *redisEntrant) report.Row {
	var ops, ratio, p50, p99 []float64
	for round, x := range e.rates[command] {
		ops, p50, p99 = append(ops, x.perSecond), append(p50, x.p50), append(p99, x.p99)
		ratio = append(ratio, x.perSecond/base.rates[command][round].perSecond)
	}
	return report.Row{
		Product: e.name, Case: command + ", " + e.kase, Callers: redisClients, Rounds: len(ops),
		Ops: report.Median(ops), Ratio: report.Median(ratio), P50: report.Median(p50), P99: report.Median(p99),
	}
}
