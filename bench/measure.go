package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/bench/internal/bench"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// grace is how long a published benchmark may go on after its time, before it is cut off as hanging.
const grace = 5 * time.Minute

// measure runs one benchmark after the other, and saves the results after each. A failure does not end it.
func measure(ctx context.Context, o options, chosen []bench.Bench) error {
	start, load, commit := time.Now(), report.Load(), report.Commit()
	rivals, database := product.Versions(), product.PostgresVersion()
	fmt.Fprintf(os.Stderr, "%s; %s; %s\n", commit, rivals, database)
	var all results
	var measured []string
	var errSave error
	for i, b := range chosen {
		r := &bench.Run{Options: o.Options, Name: b.Name, Group: &proc.Group{}}
		r.Log("%s", b.About)
		began := time.Now()
		if o.publish {
			runPublished(ctx, r, b, start.Add(o.atMost-timeFor(chosen[i+1:])))
		} else {
			runOne(ctx, r, b)
		}
		r.Log("took %v; %d of %d are done after %v", since(began), i+1, len(chosen), since(start))
		measured = append(measured, b.Name)
		all.rows = append(all.rows, r.Rows...)
		all.notes = append(all.notes, r.Notes...)
		all.failed = append(all.failed, r.Failed...)
		all.head = fmt.Sprintf("%s; %s; load average before %s; %s; took %v. The rivals are %s. The database is %s.",
			commit, report.Machine(), load, o.describeRounds(), since(start), rivals, database)
		errSave = all.save(o, measured)
		if errSave != nil {
			r.Log("saving: %v", errSave)
		}
		if ctx.Err() != nil && !o.publish { // a published table must not keep the figures of another run
			break
		}
	}
	err := errors.Join(errSave, all.print(os.Stdout))
	if len(all.failed) > 0 {
		return errors.Join(err, fmt.Errorf("%d failed: %s", len(all.failed), strings.Join(all.failed, "; ")))
	}
	return err
}

func since(t time.Time) time.Duration { return time.Since(t).Round(time.Second) }

func (o options) describeRounds() string {
	text := fmt.Sprint(o.Rounds, " rounds")
	if o.Time > 0 {
		text += fmt.Sprint(" of ", o.Time)
	}
	if o.Quick {
		text += " with -quick"
	}
	return text
}

func runOne(ctx context.Context, r *bench.Run, b bench.Bench) {
	defer r.Group.Stop()
	defer func() {
		if cause := recover(); cause != nil {
			r.Log("%s", debug.Stack())
			r.Fail("stopped", fmt.Errorf("panic: %v", cause))
		}
	}()
	err := context.Cause(ctx)
	if err == nil {
		err = b.Run(ctx, r)
	}
	if err != nil {
		r.Fail("stopped", err)
	}
}

// runPublished runs the published cases of a benchmark, which should be done at a time.
func runPublished(ctx context.Context, r *bench.Run, b bench.Bench, until time.Time) {
	step := stepOf(b)
	allowed := max(time.Until(until), step.Takes)
	ctx, cancel := context.WithTimeoutCause(ctx, allowed+grace, errors.New("its share of -at-most is used up"))
	defer cancel()
	deadline, _ := ctx.Deadline()
	r.Options, r.Until = step.Complete(r.Options), deadline.Add(-grace)
	runOne(ctx, r, b)
	if len(r.Rows) == 0 {
		r.Fail("left out", errors.New(cmp.Or(strings.Join(r.Notes, "; "), "no case was chosen")))
	}
}

func stepOf(b bench.Bench) bench.Step {
	for _, step := range bench.Published() {
		if step.Name == b.Name {
			return step
		}
	}
	return bench.Step{}
}

func timeFor(list []bench.Bench) (sum time.Duration) {
	for _, b := range list {
		sum += stepOf(b).Takes
	}
	return sum
}

// save writes the results so far.
func (r *results) save(o options, measured []string) error {
	all := results{head: r.head, rows: r.rows, notes: slices.Clone(r.notes), failed: slices.Clone(r.failed)}
	if o.update {
		if err := all.keepOthers(o.out, measured); err != nil {
			return err
		}
	}
	return all.publish(o.out)
}
