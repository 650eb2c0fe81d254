package main

import (
	"context"
	"database/sql"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
)

const (
	row    = 1
	update = "UPDATE stock SET sold = sold + 1 WHERE id = 1"

	noCache     = "no cache"
	beginChange = "`BeginChange`"
)

// way is one way to change the row, as docs/database.md describes it.
type way struct {
	name  string
	write func(*replica, context.Context) error
}

var ways = []way{
	{noCache, (*replica).writePlainly},
	{"`Change`", (*replica).writeWithChange},
	{beginChange, (*replica).writeWithBeginChange},
	{"the same, with a second pool of 4 for the writes", (*replica).writeWithOwnPool},
	{"commit, and wait 10 ms for `Delete`", (*replica).writeAndDeleteSoon},
	{"`BeginChange` in a shared cache", (*replica).writeSharedWithBeginChange},
}

type commitFunc = func(context.Context) error

// transact locks and updates the row, and lets finish commit.
func transact(ctx context.Context, db *sql.DB, finish func(commitFunc) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, update); err != nil {
		return err
	}
	return finish(func(context.Context) error { return tx.Commit() })
}

func (p *replica) writePlainly(ctx context.Context) error {
	return transact(ctx, p.db, func(commit commitFunc) error { return commit(ctx) })
}

func (p *replica) writeWithChange(ctx context.Context) error {
	return transact(ctx, p.db, func(commit commitFunc) error { return p.node.Change(ctx, commit, p.stock.ForKeys(row)) })
}

func (p *replica) writeWithBeginChange(ctx context.Context) error {
	return p.beginAndWrite(ctx, p.db, p.stock.ForKeys(row))
}

func (p *replica) writeWithOwnPool(ctx context.Context) error {
	return p.beginAndWrite(ctx, p.writersDB, p.stock.ForKeys(row))
}

func (p *replica) writeSharedWithBeginChange(ctx context.Context) error {
	return p.beginAndWrite(ctx, p.db, p.shared.ForKeys(p.sharedKey))
}

func (p *replica) beginAndWrite(ctx context.Context, db *sql.DB, target cluster.Target) error {
	change, err := p.node.BeginChange(ctx, target)
	if err != nil {
		return err
	}
	defer change.Rollback()
	return transact(ctx, db, func(commit commitFunc) error { return change.Commit(ctx, commit) })
}

func (p *replica) writeAndDeleteSoon(ctx context.Context) error {
	err := p.writePlainly(ctx)
	done := make(chan struct{})
	p.deletes.Go(func() {
		defer close(done)
		if err := p.stock.Delete(context.Background(), row); err != nil {
			log.Print(err)
		}
	})
	select {
	case <-done:
	case <-time.After(10 * time.Millisecond):
	}
	return err
}
