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
	releases []*release // has one nil, unless the trials are upgrades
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
	for _, from := range p.releases {
		for _, t := range p.trials {
			if from != nil {
				t.name = from.commit + " " + t.name
				if missing := from.lacks(t); missing != "" {
					tab.skipped(t.name, from.commit+" has no "+missing)
					continue
				}
			} else if t.backups == 0 {
				turn++
				t.backups = cmp.Or(p.backups, backupCounts[turn%len(backupCounts)])
				t.name += fmt.Sprint(", backups ", t.backups)
			}
			if p.rounds > 1 {
				t.name += fmt.Sprint(", round ", round+1)
			}
			l := &lab{tab: tab, rng: split(rng), trial: t, row: row{name: t.name}, from: from}
			if t.program != "" {
				l.released, l.next, err = p.programs.build(ctx, from, t.program)
			}
			if err != nil {
				return nil, err
			}
			labs = append(labs, l)
		}
	}
	return labs, nil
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
