package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

const (
	firstPort = 21_000
	pausesFor = 6 * time.Second
	// A member is no witness of a failure until it has run on time for a while, so the pauses wait for both of these.
	warmFor = 3 * time.Second
	calmFor = 4 * time.Second

	pollEvery   = time.Second
	wholeFor    = 2 * time.Second  // before the repair counts as over
	giveUpAfter = 30 * time.Second // a repair that takes longer counts as ending then
)

type story struct {
	paused, replicas int
	apart            time.Duration
}

func parseStory(text string) (s story, err error) {
	_, err = fmt.Sscanf(text, "%d/%d/%d", &s.paused, &s.replicas, &s.apart)
	if err != nil || s.paused < 0 || s.paused >= s.replicas {
		return s, fmt.Errorf("the story is %q, expected one like 10/32/600", text)
	}
	s.apart *= time.Millisecond
	return s, nil
}

type outcome struct {
	coldStart             time.Duration
	calmCores             float64            // of one replica
	furtherCPU            time.Duration      // of all replicas from the first pause on, beyond that of the calm cluster
	returnCPU             time.Duration      // the same from the last return on
	writes                *latency.Histogram // see writesCountFor
	repaired, lastFailure time.Duration      // after the last return
	failed                int
	sent                  map[string]uint64
}

func (o outcome) figures() []float64 {
	return []float64{
		o.coldStart.Seconds(), o.calmCores * 1000, o.furtherCPU.Seconds(),
		o.repaired.Seconds(), o.lastFailure.Seconds(), float64(o.failed),
		o.returnCPU.Seconds(), o.writes.At(0.9).Seconds() * 1000, o.writes.Longest.Seconds() * 1000,
	}
}

// play runs one round, in which other replicas pause for each return.
func (s story) play(ctx context.Context, returns int, failover time.Duration) (all []outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(2+returns)*time.Minute)
	defer cancel()
	var f fleet
	defer f.group.Stop()
	began := time.Now()
	if err := f.start(ctx, s.replicas, failover); err != nil {
		return nil, err
	}
	coldStart := time.Since(began)
	if err := f.tell(ctx, "serve", nil); err != nil {
		return nil, err
	}
	time.Sleep(warmFor)
	for range returns {
		o, err := s.measureReturn(ctx, &f)
		if err != nil {
			return nil, err
		}
		o.coldStart = coldStart
		all = append(all, o)
		f.replicas = slices.Concat(f.replicas[s.paused:], f.replicas[:s.paused])
	}
	return all, nil
}

// measureReturn measures the calm cluster, pauses the first replicas, and waits for the repair.
func (s story) measureReturn(ctx context.Context, f *fleet) (o outcome, err error) {
	warm, err := f.statusAfter(ctx, 0)
	if err != nil {
		return o, err
	}
	calm, err := f.statusAfter(ctx, calmFor)
	if err != nil {
		return o, err
	}
	o.calmCores = float64(calm.CPU-warm.CPU) / float64(calm.at.Sub(warm.at)) / float64(s.replicas)
	due := time.Now().Add(pausesFor + time.Duration(s.paused-1)*s.apart)
	if s.paused == 0 {
		due = time.Now()
	}
	if err := f.tell(ctx, "expect", due); err != nil {
		return o, err
	}
	if err := f.pause(ctx, s); err != nil {
		return o, err
	}
	back := time.Now()
	end, repaired, err := f.awaitRepair(ctx)
	if err != nil {
		return o, err
	}
	ran := end.at.Sub(calm.at)*time.Duration(s.replicas) - pausesFor*time.Duration(s.paused)
	o.furtherCPU = end.CPU - calm.CPU - time.Duration(o.calmCores*float64(ran))
	ranSinceReturn := end.at.Sub(due) * time.Duration(s.replicas)
	o.returnCPU = end.CPU - end.CPUAtReturn - time.Duration(o.calmCores*float64(ranSinceReturn))
	o.writes = end.Writes.Histogram()
	o.repaired = repaired.Sub(back)
	o.lastFailure = max(end.LastFailure.Sub(back), 0)
	o.failed = end.Failed - calm.Failed
	o.sent = make(map[string]uint64)
	for kind, count := range end.Sent {
		if count > calm.Sent[kind] {
			o.sent[kind] = count - calm.Sent[kind]
		}
	}
	return o, nil
}

type fleet struct {
	group    proc.Group
	replicas []*proc.Child
}

// each calls do for all replicas at once.
func (f *fleet) each(do func(i int, replica *proc.Child) error) error {
	var running errgroup.Group
	for i, replica := range f.replicas {
		running.Go(func() error { return do(i, replica) })
	}
	return running.Wait()
}

func (f *fleet) tell(ctx context.Context, what string, argument any) error {
	return f.each(func(_ int, replica *proc.Child) error { return replica.Ask(ctx, what, argument, nil) })
}

// start starts all replicas at once, and returns when each slot has its backup.
func (f *fleet) start(ctx context.Context, count int, failover time.Duration) error {
	var addresses []string
	for i := range count {
		replica, err := f.group.Start("replica", proc.Options{Name: fmt.Sprint("replica", i)})
		if err != nil {
			return err
		}
		f.replicas = append(f.replicas, replica)
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", firstPort+2*i))
	}
	secret := testsecret.New()
	return f.each(func(i int, replica *proc.Child) error {
		return replica.Ask(ctx, "start", settings{replica.Name(), addresses[i], secret, addresses, failover}, nil)
	})
}

// pause returns when the last replica is back.
func (f *fleet) pause(ctx context.Context, s story) error {
	return f.each(func(i int, replica *proc.Child) error {
		if i >= s.paused {
			return nil
		}
		time.Sleep(time.Duration(i) * s.apart)
		paused, cancel := context.WithTimeout(ctx, pausesFor)
		defer cancel()
		return replica.Throttle(paused, pausesFor, time.Hour)
	})
}

// awaitRepair returns the last status, and since when the cluster has been whole without a failed call.
func (f *fleet) awaitRepair(ctx context.Context) (last status, since time.Time, err error) {
	began := time.Now()
	for {
		before := last
		if last, err = f.statusAfter(ctx, pollEvery); err != nil {
			return last, since, err
		}
		if !before.Whole || !last.Whole || last.Failed > before.Failed {
			since = last.at
		}
		if last.at.Sub(since) >= wholeFor && !last.TimesWrites || time.Since(began) > giveUpAfter {
			return last, since, nil
		}
	}
}

// statusAfter waits, and then sums up all replicas.
func (f *fleet) statusAfter(ctx context.Context, wait time.Duration) (status, error) {
	time.Sleep(wait)
	all := make([]status, len(f.replicas))
	err := f.each(func(i int, replica *proc.Child) error { return replica.Ask(ctx, "status", nil, &all[i]) })
	sum := status{Whole: true, Sent: make(map[string]uint64), at: time.Now()}
	for _, s := range all {
		sum.Whole = sum.Whole && s.Whole
		sum.CPU += s.CPU
		sum.CPUAtReturn += s.CPUAtReturn
		sum.Writes = sum.Writes.Plus(s.Writes)
		sum.TimesWrites = sum.TimesWrites || s.TimesWrites
		sum.Failed += s.Failed
		if s.LastFailure.After(sum.LastFailure) {
			sum.LastFailure = s.LastFailure
		}
		for kind, count := range s.Sent {
			sum.Sent[kind] += count
		}
	}
	return sum, err
}
