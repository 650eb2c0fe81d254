package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
)

// site is the database and the replicas, of which the last one only reads.
type site struct {
	postgres *product.Postgres
	db       *sql.DB
	group    proc.Group
	replicas []*proc.Child
}

func (s *site) start(ctx context.Context) (err error) {
	if s.postgres, err = product.StartPostgres(ctx); err != nil {
		return err
	}
	if s.db, err = sql.Open("pgx", s.postgres.Address); err != nil {
		return err
	}
	if _, err := s.db.ExecContext(ctx, "CREATE TABLE stock (id int PRIMARY KEY, sold int); INSERT INTO stock VALUES (1, 0), (2, 0)"); err != nil {
		return err
	}
	at := addresses{Database: s.postgres.Address}
	for i := range writers + 1 {
		child, err := s.group.Start("replica", proc.Options{Name: fmt.Sprint("replica", i+1)})
		if err != nil {
			return err
		}
		var gossip string
		if err := child.Ask(ctx, "start", at, &gossip); err != nil {
			return err
		}
		at.Join = append(at.Join, gossip)
		s.replicas = append(s.replicas, child)
	}
	return nil
}

func (s *site) stop() {
	s.group.Stop()
	if s.postgres != nil {
		s.postgres.Stop()
	}
}

// play runs one round of a trial.
func (s *site) play(ctx context.Context, t trial) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	if _, err := s.db.ExecContext(ctx, "VACUUM stock"); err != nil {
		return outcome{}, err
	}
	for _, child := range s.replicas {
		if err := child.Ask(ctx, "settle", nil, nil); err != nil {
			return outcome{}, err
		}
	}
	sixth := s.replicas[writers]
	if err := sixth.Ask(ctx, "compute", t.sickness.computing, nil); err != nil {
		return outcome{}, err
	}
	var faults errgroup.Group // its goroutines end with cure
	sick, cure := context.WithCancel(ctx)
	if t.sickness.paused > 0 {
		faults.Go(func() error { return sixth.Throttle(sick, t.sickness.paused, t.sickness.period) })
	}
	if t.isLocked {
		faults.Go(func() error {
			_, err := s.db.ExecContext(sick, fmt.Sprintf("BEGIN; %s; SELECT pg_sleep(%g); COMMIT", update, lockedFor.Seconds()))
			return err
		})
	}
	calls, err := s.write(ctx, t)
	cure()
	if err := errors.Join(err, faults.Wait(), sixth.Ask(ctx, "compute", 0, nil)); err != nil {
		return outcome{}, err
	}
	return outcomeOf(t, calls), nil
}

func (s *site) write(ctx context.Context, t trial) (all callLog, err error) {
	_, until := t.window()
	logs := make([]callLog, writers)
	var asking errgroup.Group // its goroutines end with the answers
	for i := range writers {
		asking.Go(func() error { return s.replicas[i].Ask(ctx, "write", order{t.way, until}, &logs[i]) })
	}
	err = asking.Wait()
	for _, one := range logs {
		all.Writes = append(all.Writes, one.Writes...)
		all.Queries = append(all.Queries, one.Queries...)
	}
	return all, err
}
