package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// row is the result of one trial.
type row struct {
	fleet.Results
	name    string
	mayFail bool // calls may fail, since their node is gone or cut off
	longest time.Duration
	notes   []string // what was done, and what was seen
	logs    []string // of the nodes, after a failure
}

// clockTime is the format of times in notes, for the comparison with the nodes' logs.
const clockTime = "15:04:05.000"

// verdict returns an error if the row counts something that must not happen.
func (r *row) verdict() error {
	if r.Lost > 0 || r.Wrong > 0 || r.Failed > 0 && !r.mayFail {
		return fmt.Errorf("%d reads found an entry lost, %d were wrong, and %d calls failed", r.Lost, r.Wrong, r.Failed)
	}
	return nil
}

// table prints each row when its trial has ended.
type table struct {
	mu     sync.Mutex // guards all fields while trials run
	out    io.Writer
	trials int
	sum    row
}

func newTable(out io.Writer) *table {
	fmt.Fprintf(out, "\n%-42s %9s %7s %6s %6s %9s  %s\n", "trial", "calls", "failed", "lost", "wrong", "longest", "what happened")
	return &table{out: out}
}

func (t *table) add(r row) {
	t.mu.Lock()
	defer t.mu.Unlock()
	causes := r.Causes
	if r.mayFail {
		causes = causes[:min(1, len(causes))]
	}
	seen := strings.Join(slices.Concat(r.notes, r.Notes, causes), "\n"+strings.Repeat(" ", 85))
	fmt.Fprintf(t.out, "%-42s %9d %7d %6d %6d %9s  %s\n", r.name, r.Calls, r.Failed, r.Lost, r.Wrong, r.longest.Round(100*time.Microsecond), seen)
	for _, line := range r.logs {
		fmt.Fprintln(t.out, line)
	}
	t.trials++
	t.sum.Calls += r.Calls
	t.sum.Failed += r.Failed
	t.sum.Lost += r.Lost
	t.sum.Wrong += r.Wrong
	t.sum.longest = max(t.sum.longest, r.longest)
}

// skipped prints why a trial did not run.
func (t *table) skipped(name, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.out, "%-42s skipped: %s\n", name, why)
}

// finish prints the totals.
func (t *table) finish() {
	fmt.Fprintf(t.out, "\n%d trials, %d calls, %d failed, %d lost, %d wrong, longest %v\n",
		t.trials, t.sum.Calls, t.sum.Failed, t.sum.Lost, t.sum.Wrong, t.sum.longest.Round(100*time.Microsecond))
}
