package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// plan says which trials run, and how.
type plan struct {
	trials   []trial
	releases []*release // oldest first; none unless the trials are upgrades
	programs *programs

	seed      uint64
	rounds    int
	parallel  int
	backups   int // of the trials that name none; 0: backupCounts in turn
	needSplit bool
	logs      string // the folder for the logs of failed trials, or ""
}

// play runs the rounds from a number on, and returns all that has gone wrong. It builds the programs first,
// because a compiler would starve the nodes.
func (p *plan) play(ctx context.Context, f *fleet.Fleet, tab *table, firstRound int) error {
	var labs []*lab
	for round := firstRound; round < firstRound+p.rounds; round++ {
		more, err := p.prepare(ctx, tab, round)
		if err != nil {
			return err
		}
		labs = append(labs, more...)
	}
	sharing := slices.DeleteFunc(slices.Clone(labs), func(l *lab) bool { return l.trial.alone })
	alone := slices.DeleteFunc(labs, func(l *lab) bool { return !l.trial.alone })
	return errors.Join(p.runAll(ctx, f, sharing, p.parallel), p.runAll(ctx, f, alone, 1), ctx.Err())
}

// prepare returns the labs of one round, with their programs.
func (p *plan) prepare(ctx context.Context, tab *table, round int) (labs []*lab, err error) {
	rng := rand.New(rand.NewPCG(p.seed, uint64(round)))
	turn := rng.IntN(len(backupCounts))
	for _, planned := range p.trials {
		starts := p.startsOf(planned)
		if len(starts) == 0 {
			tab.skipped(planned.name, "it fits none of these releases")
		}
		for _, from := range starts {
			t := planned
			if from != nil {
				t.name = from.commit + " " + t.name
			} else if t.backups == 0 {
				turn++
				t.backups = cmp.Or(p.backups, backupCounts[turn%len(backupCounts)])
				t.name += fmt.Sprint(", backups ", t.backups)
			}
			if p.rounds > 1 {
				t.name += fmt.Sprint(", round ", round+1)
			}
			l := &lab{tab: tab, rng: split(rng), trial: t, row: row{name: t.name}}
			if err := p.buildFor(ctx, l, from); err != nil {
				return nil, err
			}
			labs = append(labs, l)
		}
	}
	return labs, nil
}

// startsOf returns the releases that a trial begins with, or one nil if it is no upgrade.
func (p *plan) startsOf(t trial) []*release {
	if len(p.releases) == 0 {
		return []*release{nil}
	}
	fitting := slices.DeleteFunc(slices.Clone(p.releases), func(r *release) bool {
		isLast := r == p.releases[len(p.releases)-1]
		return !r.has(t.needs) || t.lacks != "" && r.has(t.lacks) || t.later && isLast
	})
	switch {
	case len(fitting) == 0:
		return nil
	case t.onlyFirst:
		return fitting[:1]
	}
	return fitting
}

// buildFor gives a lab its programs.
func (p *plan) buildFor(ctx context.Context, l *lab, from *release) (err error) {
	if l.trial.program == "" {
		return nil
	}
	if l.next, err = p.programs.build(ctx, nil, l.trial.program); err != nil || from == nil {
		return err
	}
	if l.released, err = p.programs.build(ctx, from, l.trial.program); err != nil || !l.trial.later {
		return err
	}
	for _, r := range p.releases[slices.Index(p.releases, from)+1:] {
		b, err := p.programs.build(ctx, r, l.trial.program)
		if err != nil {
			return err
		}
		l.later = append(l.later, b)
	}
	return nil
}

// runAll runs labs in their order, and so many at a time.
func (p *plan) runAll(ctx context.Context, f *fleet.Fleet, labs []*lab, atOnce int) error {
	errs := make([]error, len(labs))
	places := make(chan struct{}, atOnce)
	var running sync.WaitGroup
	for i, l := range labs {
		places <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() { // ends with the trial
			if err := l.run(ctx, f, p); err != nil {
				errs[i] = fmt.Errorf("%s: %w", l.trial.name, err)
			}
			<-places
		})
	}
	running.Wait()
	return errors.Join(errs...)
}
