package bench

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/bench/internal/application"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

const (
	residentFigure   = "resident_over_memory"
	peakFigure       = "peak_over_memory"
	entryFigure      = "resident_bytes_per_entry"
	collectionFigure = "collection_over_no_cache"
	requestFigure    = "request_over_no_cache"

	// redisOverhead is about what Redis takes for a key with a time to live, beside the key and its value.
	redisOverhead = 80
)

// residentCase is a full cache in an application.
type residentCase struct {
	name   string
	values application.Values
	// laterSizes each fill the cache once more.
	laterSizes []int
	// limit is what GOMEMLIMIT allows beyond the application's own memory, over Memory. 0: there is none.
	limit float64
}

// The cases of plainValues also have rivals.
var (
	plainValues = []residentCase{
		{name: "100 bytes", values: application.Values{Size: 100}},
		{name: "typed, 400 bytes", values: application.Values{Size: 400, Typed: true}},
		{name: "8 kB", values: application.Values{Size: 8000}},
	}
	residentCases = slices.Concat([]residentCase{
		{name: "a tight GOMEMLIMIT", values: application.Values{Size: 100}, limit: 1.25},
	}, plainValues, []residentCase{
		{name: "changing sizes", values: application.Values{Size: 100}, laterSizes: []int{8000, 400}},
	})
	residentRivals = []string{product.Redis, application.Otter, application.Fastcache}
)

// residentRound measures each case once, in new processes.
type residentRound struct {
	*Run
	memory int64
	alone  application.Served // the application without a cache
}

// resident measures what a full cache costs the process that it lives in. It overfills a node at full load with a GOGC of 100,
// and subtracts the application's own memory. The resident figure is the maximum while serving, and the peak includes the filling.
func resident(ctx context.Context, r *Run) error {
	memory := int64(256 << 20)
	if r.Quick {
		memory /= 4
	}
	r.Time *= 2
	var all []report.Row
	defer func() { r.Add(all...) }()
	for number := range r.rounds() {
		r.Log("round %d of %d", number+1, r.Rounds)
		round := residentRound{Run: r, memory: memory}
		rows, err := round.measure(ctx)
		if err != nil {
			return err
		}
		all = addRound(all, rows)
	}
	return nil
}

// addRound records the figures of one round in the rows of all rounds.
func addRound(all, round []report.Row) []report.Row {
	for _, row := range round {
		i := slices.IndexFunc(all, func(r report.Row) bool { return r.Product == row.Product && r.Case == row.Case })
		if i < 0 {
			i = len(all)
			all = append(all, report.Row{Product: row.Product, Case: row.Case})
		}
		all[i].Rounds++
		for name, value := range row.Figures {
			all[i].Record(name, value)
		}
	}
	return all
}

func (r *residentRound) measure(ctx context.Context) (rows []report.Row, err error) {
	alone, err := r.inApplication(ctx, application.NoCache, plainValues[0])
	if err != nil {
		return nil, err
	}
	rows = append(rows, alone)
	for _, c := range residentCases {
		if !r.wantedCase(c.name) || !r.wanted(product.Peercache) {
			continue
		}
		row, err := r.inApplication(ctx, product.Peercache, c)
		if err != nil {
			return nil, fmt.Errorf("%s, %s: %w", product.Peercache, c.name, err)
		}
		rows = append(rows, row)
	}
	rivals, err := r.measureRivals(ctx)
	return append(rows, rivals...), err
}

// measureRivals runs two rivals at a time, because only their memory counts.
func (r *residentRound) measureRivals(ctx context.Context) ([]report.Row, error) {
	rows := make([]report.Row, len(plainValues)*len(residentRivals))
	var all errgroup.Group
	all.SetLimit(2)
	for i := range rows {
		c, name := plainValues[i/len(residentRivals)], residentRivals[i%len(residentRivals)]
		if !r.wantedCase(c.name) || !r.wanted(name) {
			continue
		}
		if _, err := exec.LookPath("redis-server"); err != nil && name == product.Redis {
			r.Note("Redis is left out: apt-get install redis-server")
			continue
		}
		all.Go(func() (err error) { // ends with the deadlines of its questions
			if name == product.Redis {
				rows[i], err = r.inRedis(ctx, c)
			} else {
				rows[i], err = r.inApplication(ctx, name, c)
			}
			if err != nil {
				return fmt.Errorf("%s, %s: %w", name, c.name, err)
			}
			return nil
		})
	}
	err := all.Wait()
	return slices.DeleteFunc(rows, func(row report.Row) bool { return row.Product == "" }), err
}

// inApplication measures a product in a process of its own. NoCache must be the first of a round, and sets r.alone.
func (r *residentRound) inApplication(ctx context.Context, name string, c residentCase) (report.Row, error) {
	const patience = 3 * time.Minute
	row := report.Row{Product: name, Case: c.name}
	start := application.Start{Cache: name, Memory: r.memory, Values: c.values}
	if c.limit > 0 {
		start.Limit = r.alone.Managed + int64(c.limit*float64(r.memory))
	}
	child, err := r.Group.Start(application.Role, proc.Options{Name: name + ", " + c.name})
	if err != nil {
		return row, err
	}
	defer child.Stop()
	if err := ask(ctx, child, application.DoStart, start, nil, patience); err != nil {
		return row, err
	}
	if name == application.NoCache {
		err := ask(ctx, child, application.DoServe, r.Time, &r.alone, patience)
		return report.Row{Product: name, Figures: map[string]float64{
			"rss_mb": float64(r.alone.Resident) / 1e6, "go_mb": float64(r.alone.Managed) / 1e6,
			"request_us": micros(r.alone.Request), "collection_ms": millis(r.alone.Collection),
		}}, err
	}
	for _, size := range append([]int{c.values.Size}, c.laterSizes...) {
		if err := ask(ctx, child, application.DoFill, size, nil, patience); err != nil {
			return row, err
		}
	}
	var served application.Served
	if err := ask(ctx, child, application.DoServe, r.Time, &served, patience); err != nil {
		return row, err
	}
	err = r.describe(&row, served)
	return row, err
}

// describe compares an application with the one that has no cache.
func (r *residentRound) describe(row *report.Row, s application.Served) error {
	row.Set(peakFigure, float64(s.Peak-r.alone.Peak)/float64(r.memory))
	if row.Product == product.Peercache {
		row.Set(collectionFigure, float64(s.Collection)/float64(r.alone.Collection))
		row.Set(requestFigure, float64(s.Request)/float64(r.alone.Request))
	}
	return r.describeMemory(row, s.Resident-r.alone.Resident, s.Entries, s.Keys)
}

func (r *residentRound) describeMemory(row *report.Row, resident int64, entries, keys int) error {
	if entries == 0 || entries >= keys {
		return fmt.Errorf("it has %d of %d keys, so it is not full", entries, keys)
	}
	row.Set("entries", float64(entries))
	row.Set(residentFigure, float64(resident)/float64(r.memory))
	row.Set(entryFigure, float64(resident)/float64(entries))
	return nil
}

// inRedis gives Redis the same writes. All of its process counts.
func (r *residentRound) inRedis(ctx context.Context, c residentCase) (report.Row, error) {
	row := report.Row{Product: product.Redis, Case: c.name}
	s, err := product.StartRedis(ctx, 1)
	if err != nil {
		return row, err
	}
	defer s.Stop()
	keys := c.values.Keys(r.memory, redisOverhead)
	err = errors.Join(
		s.Client.ConfigSet(ctx, "maxmemory-policy", "allkeys-lfu").Err(),
		s.Client.ConfigSet(ctx, "maxmemory", fmt.Sprint(r.memory)).Err())
	if err == nil {
		err = writeToRedis(ctx, s.Client, c.values, keys)
	}
	if err != nil {
		return row, err
	}
	entries, errCount := s.Client.DBSize(ctx).Result()
	usage, errUsage := s.Usage()
	if err := errors.Join(errCount, errUsage); err != nil {
		return row, err
	}
	err = r.describeMemory(&row, usage.RSS, int(entries), keys)
	return row, err
}

// writeToRedis keeps its pipelines short, because Redis charges their buffers to its budget.
func writeToRedis(ctx context.Context, client *redis.Client, values application.Values, keys int) error {
	const pipelineBytes = 128 << 10
	p := client.Pipeline()
	for number := range application.Writes(keys) {
		key := application.Key(number)
		value, err := values.Encoded(key)
		if err != nil {
			return err
		}
		p.Set(ctx, key, value, application.TTL)
		if p.Len()*values.Size < pipelineBytes {
			continue
		}
		if err := sendToFullRedis(ctx, p); err != nil {
			return err
		}
	}
	return sendToFullRedis(ctx, p)
}

// sendToFullRedis repeats the writes that Redis refuses while it has not evicted enough yet.
func sendToFullRedis(ctx context.Context, p redis.Pipeliner) error {
	const attempts, pause = 100, 20 * time.Millisecond
	sent, err := p.Exec(ctx)
	for attempt := 1; attempt < attempts && redis.HasErrorPrefix(err, "OOM"); attempt++ {
		time.Sleep(pause)
		for _, write := range sent {
			if write.Err() != nil {
				p.Do(ctx, write.Args()...)
			}
		}
		sent, err = p.Exec(ctx)
	}
	return err
}
