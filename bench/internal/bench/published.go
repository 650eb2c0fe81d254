package bench

import (
	"cmp"
	"time"
)

// PublishedRounds is the number of rounds behind a published figure. A table says so if one has another number.
const PublishedRounds = 5

// Step is a benchmark in the published run.
type Step struct {
	Name string
	// Takes is about how long it takes on two idle processors. Earlier steps leave it that time.
	Takes time.Duration

	turn       time.Duration // its Options.Time; 0: 300 ms
	only, kase string
}

// Published returns the benchmarks whose tables are in the READMEs. The time of waves varies most, so it
// comes last, and gets all that is left.
func Published() []Step {
	return []Step{
		{Name: "sessions", Takes: 125 * time.Second},
		{Name: "sessions12", Takes: 75 * time.Second},
		{Name: "sticky", Takes: 55 * time.Second},
		{Name: "sticky12", Takes: 180 * time.Second},
		{Name: "catalogue", Takes: 60 * time.Second},
		{Name: "catalogue12", Takes: 130 * time.Second},
		{Name: "catalogue-full", Takes: 60 * time.Second},
		{Name: "pages", Takes: 35 * time.Second},
		{Name: "delay", Takes: 80 * time.Second},
		{Name: "redis", Takes: 45 * time.Second, kase: "-P 1, " + noBackup + "|-P 1, " + oneBackup},
		{Name: "pubsub", Takes: 30 * time.Second, turn: 400 * time.Millisecond},
		{Name: "hang", Takes: 45 * time.Second, turn: 500 * time.Millisecond, only: "one backup, paused for good"},
		{Name: "links", Takes: 70 * time.Second},
		{Name: "busy", Takes: 35 * time.Second, turn: 400 * time.Millisecond},
		{Name: "overload", Takes: 270 * time.Second, kase: "links|processors, 0.5 ×|processors, 2 ×|processors, 3 ×"},
		{Name: "waves", Takes: 330 * time.Second},
	}
}

// Complete fills in the options that the user has not set.
func (s Step) Complete(o Options) Options {
	o.Time = cmp.Or(o.Time, s.turn, 300*time.Millisecond)
	o.Only = cmp.Or(o.Only, s.only)
	o.Case = cmp.Or(o.Case, s.kase)
	return o
}
