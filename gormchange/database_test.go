package gormchange_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync/atomic"

	"gorm.io/gorm"
	"gorm.io/gorm/logger"
	"gorm.io/gorm/utils/tests"
)

// database stands in for a driver, so that the main module needs none. tests/frameworks has the tests with real ones.
// It stores one name, which each statement sets to its first argument.
type database struct {
	name        atomic.Value // the committed string
	open        atomic.Int64 // transactions
	afterCommit func() error // may be nil
}

func newDatabase(name string) *database {
	d := new(database)
	d.name.Store(name)
	return d
}

func (d *database) handle() (*gorm.DB, error) {
	return gorm.Open(tests.DummyDialector{}, &gorm.Config{ConnPool: sql.OpenDB(d), Logger: logger.Discard})
}

func (d *database) loadName(context.Context, int64) (string, error) {
	return d.name.Load().(string), nil
}

func (d *database) Connect(context.Context) (driver.Conn, error) { return &connection{db: d}, nil }
func (d *database) Driver() driver.Driver                        { return nil }

// connection is also its own transaction and its own statement.
type connection struct {
	db            *database
	inTransaction bool
	pending       driver.Value // the name that the transaction has set, or nil
}

func (c *connection) Prepare(string) (driver.Stmt, error) { return c, nil }
func (c *connection) Close() error                        { return nil }
func (c *connection) NumInput() int                       { return -1 }

func (c *connection) Query([]driver.Value) (driver.Rows, error) { return nil, errors.ErrUnsupported }

func (c *connection) Exec(args []driver.Value) (driver.Result, error) {
	if c.inTransaction {
		c.pending = args[0]
	} else {
		c.db.name.Store(args[0])
	}
	return driver.RowsAffected(1), nil
}

func (c *connection) Begin() (driver.Tx, error) {
	c.db.open.Add(1)
	c.inTransaction = true
	return c, nil
}

func (c *connection) Rollback() error {
	c.db.open.Add(-1)
	c.inTransaction, c.pending = false, nil
	return nil
}

func (c *connection) Commit() error {
	defer c.Rollback()
	if c.pending != nil {
		c.db.name.Store(c.pending)
	}
	if c.db.afterCommit != nil {
		return c.db.afterCommit()
	}
	return nil
}
