package gormchange

import (
	"context"
	"database/sql"
	"fmt"
	"sync"

	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
)

// pool is a gorm.ConnPool whose transactions collect targets. It leaves the driver alone, because GORM's dialects configure
// that, for example with the time zone.
type pool struct {
	*sql.DB
	node *cluster.Node
}

// GetDBConn implements gorm.GetDBConnector.
func (p *pool) GetDBConn() (*sql.DB, error) { return p.DB, nil }

// BeginTx implements gorm.ConnPoolBeginner.
func (p *pool) BeginTx(ctx context.Context, opts *sql.TxOptions) (gorm.ConnPool, error) {
	tx, err := p.DB.BeginTx(ctx, opts)
	if err != nil {
		return tx, err // a nil *sql.Tx, because GORM's Rollback would replace the error after a plain nil
	}
	return &transaction{Tx: tx, pool: p, ctx: ctx}, nil
}

// transaction is a gorm.Tx that commits inside a change.
type transaction struct {
	*sql.Tx
	pool *pool
	ctx  context.Context // that of BeginTx, because Commit gets none

	mu      sync.Mutex // guards what follows
	targets []cluster.Target
	isEnded bool // Commit or Rollback has begun
}

// GetDBConn implements gorm.GetDBConnector.
func (t *transaction) GetDBConn() (*sql.DB, error) { return t.pool.DB, nil }

func (t *transaction) add(targets []cluster.Target) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isEnded {
		return fmt.Errorf("gormchange: Invalidate came too late: %w", sql.ErrTxDone)
	}
	t.targets = append(t.targets, targets...)
	return nil
}

// end returns the targets, and refuses further ones. Only its first call returns true.
func (t *transaction) end() (targets []cluster.Target, isFirst bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	targets, isFirst = t.targets, !t.isEnded
	t.targets, t.isEnded = nil, true
	return targets, isFirst
}

// Commit implements gorm.TxCommitter.
func (t *transaction) Commit() error {
	targets, isFirst := t.end()
	if !isFirst {
		return sql.ErrTxDone // the first call may still wait for its soft locks
	}
	if len(targets) == 0 {
		return t.Tx.Commit()
	}
	defer t.Tx.Rollback() // after ErrCommitNotRun, a bare Save would leave the transaction open
	return t.pool.node.Change(t.ctx, func(context.Context) error { return t.Tx.Commit() }, targets...)
}

// Rollback implements gorm.TxCommitter. A Commit after it starts no change, whose failure would leave the targets uncached.
func (t *transaction) Rollback() error {
	t.end()
	return t.Tx.Rollback()
}
