// Command sick measures what one slow or hanging replica costs the writes of five healthy ones, with real processes
// and PostgreSQL. It prints the first table of the README.md in the folder above.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"time"

	"github.com/peercache/peercache/bench/internal/proc"
)

const (
	writers         = 5
	writesPerSecond = 300 // of all writers together
	poolSize        = 10
	writersPoolSize = 4
	writeDeadline   = 4 * time.Second

	hangsFor       = 4 * time.Second
	beforeFailover = 1500 * time.Millisecond
	lockedFor      = 15 * time.Second
)

// sickness is what the sixth replica suffers from.
type sickness struct {
	name           string
	paused, period time.Duration
	computing      int // goroutines
}

var (
	healthy   = sickness{name: "all are healthy"}
	throttled = sickness{name: "the sixth runs 25 ms in 100", paused: 75 * time.Millisecond, period: 100 * time.Millisecond}
	starved   = sickness{name: "the sixth has 8 computing goroutines on one processor", computing: 8}
	hanging   = sickness{name: "the sixth hangs", paused: hangsFor, period: time.Hour}
)

// trial is one cell of the table.
type trial struct {
	way      string
	sickness sickness
	isLocked bool // another transaction holds the row's lock at first
}

// window returns when the writes of a trial count. They stop at its end.
func (t trial) window() (from, until time.Duration) {
	switch {
	case t.isLocked:
		return lockedFor + 5*time.Second, lockedFor + 7*time.Second
	case t.sickness == hanging:
		return 0, hangsFor
	}
	return 500 * time.Millisecond, 3 * time.Second
}

func allTrials() (trials []trial) {
	for _, s := range []sickness{healthy, throttled, starved, hanging} {
		for _, w := range ways {
			trials = append(trials, trial{way: w.name, sickness: s})
		}
	}
	return append(trials, trial{beginChange, throttled, true})
}

func main() {
	rounds := flag.Int("rounds", 5, "how often each trial runs")
	flag.Parse()
	err := proc.Serve(map[string]proc.Role{"replica": serveReplica})
	if errors.Is(err, proc.ErrNoRole) {
		err = run(max(*rounds, 1))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func run(rounds int) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var s site
	defer s.stop()
	if err := s.start(ctx); err != nil {
		return err
	}
	all := make(results)
	for range rounds {
		for _, t := range allTrials() {
			o, err := s.play(ctx, t)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", t.way, t.sickness.name, err)
			}
			log.Printf("%s, %s: %+v", t.way, t.sickness.name, o)
			all[t] = append(all[t], o)
		}
	}
	all.print()
	return nil
}
