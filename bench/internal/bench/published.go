package bench

import (
	"cmp"
	"time"

	"github.com/peercache/peercache/bench/internal/product"
)

// PublishedRounds is the number of rounds behind a published figure. A table says so if one has another number.
const PublishedRounds = 5

// Replay is the benchmark that needs Options.Traces.
const Replay = "replay"

// Step is a benchmark in the published run.
type Step struct {
	Name string
	// Takes is about how long it takes on two idle processors. Earlier steps leave it that time.
	Takes time.Duration

	turn       time.Duration // its Options.Time; 0: 300 ms
	only, kase string
}

// Published returns the benchmarks whose figures are saved in results/latest.json. The READMEs show some of them.
func Published() []Step {
	const short, medium = 200 * time.Millisecond, 250 * time.Millisecond
	return []Step{
		{Name: "features", Takes: 120 * time.Second, turn: 40 * time.Millisecond},
		{Name: "local", Takes: 20 * time.Second, only: "otter|peercache, local"},
		{Name: "misses", Takes: 10 * time.Second},
		{Name: "database", Takes: 90 * time.Second, turn: 600 * time.Millisecond, kase: smallCatalogue.name + "|" + expensiveQuery.name},
		{Name: "database12", Takes: 280 * time.Second, turn: time.Second, kase: firstMinute.name + "|" + longTail.name},
		{Name: "changes", Takes: 50 * time.Second, turn: time.Second},
		{Name: "changes12", Takes: 60 * time.Second, turn: time.Second},
		{Name: "sessions", Takes: 105 * time.Second},
		{Name: "sessions12", Takes: 50 * time.Second, turn: medium},
		{Name: "sticky", Takes: 35 * time.Second, turn: short},
		{Name: "sticky12", Takes: 100 * time.Second, turn: medium},
		{Name: "resident", Takes: 170 * time.Second, only: product.Peercache, kase: "GOMEMLIMIT|100 bytes|8 kB|changing sizes"},
		{Name: "pages", Takes: 30 * time.Second},
		{Name: "views", Takes: 30 * time.Second, turn: medium},
		{Name: "views12", Takes: 35 * time.Second, turn: medium},
		{Name: "service", Takes: 80 * time.Second, turn: time.Second},
		{Name: "delay", Takes: 55 * time.Second, turn: short},
		{Name: "vendure", Takes: 150 * time.Second, turn: 4 * time.Second},
		{Name: Replay, Takes: 300 * time.Second},
	}
}

// Complete fills in the options that the user has not set.
func (s Step) Complete(o Options) Options {
	o.Time = cmp.Or(o.Time, s.turn, 300*time.Millisecond)
	o.Only = cmp.Or(o.Only, s.only)
	o.Case = cmp.Or(o.Case, s.kase)
	return o
}
