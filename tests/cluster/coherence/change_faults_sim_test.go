//go:build long

package coherence

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// sqlError is like the errors of pgx and lib/pq.
type sqlError string

func (e sqlError) Error() string    { return "SQLSTATE " + string(e) }
func (e sqlError) SQLState() string { return string(e) }

// mysqlError is like the error of go-sql-driver/mysql.
type mysqlError struct{ SQLState [5]byte }

func (e *mysqlError) Error() string { return "SQLSTATE " + string(e.SQLState[:]) }

// errDuplicatedKey is like that of GORM.
var errDuplicatedKey = errors.New("duplicated key not allowed")

func emptyCommit(context.Context) error { return nil }

func rollbackEndsTheMarks(x *story) {
	for _, c := range []struct {
		err        error
		rolledBack bool
	}{
		{sqlError("40001"), true},
		{sqlError("40P01"), true},
		{fmt.Errorf("saving: %w", sqlError("23505")), true},
		{errors.Join(sqlError("40001"), nil), true},
		{fmt.Errorf("%w: %w", errDuplicatedKey, sqlError("23505")), true},
		{errDuplicatedKey, true},
		{fmt.Errorf("saving: %w", &mysqlError{[5]byte([]byte("40001"))}), true},
		{&mysqlError{[5]byte([]byte("HY000"))}, false},
		{&mysqlError{}, false},
		{(*mysqlError)(nil), false},
		{fmt.Errorf("%w: %w", errConnection, sqlError("23505")), false},
		{errors.Join(errDuplicatedKey, errConnection), false},
		{sqlError("40003"), false}, // the outcome is unknown
		{sqlError("08006"), false},
		{errors.Join(sqlError("40001"), errConnection), false},
	} {
		for _, target := range x.targetsOf("k") {
			err := x.nodes[0].Change(x.ctx, func(context.Context) error { return c.err }, target)
			if cached := x.isCached("k"); cached != c.rolledBack || err != c.err {
				x.Errorf("after %v, Change returns %v, and the key is cached: %t", c.err, err, cached)
			}
			if !c.rolledBack {
				time.Sleep(2*changeTimeout + 10*time.Millisecond)
			}
		}
	}
}

// If the marks stayed, these would be too many, and would widen to the whole cache.
func manyRollbacksKeepNothingOut(x *story) {
	rows := x.open("rows", x.db.listOptions(5*time.Second))[0]
	for _, tag := range numberedKeys(300) {
		_ = x.nodes[0].Change(x.ctx, func(context.Context) error { return sqlError("40001") }, rows.ForTags(tag))
		time.Sleep(time.Second / 30)
	}
	if !x.isCached("k") {
		x.Errorf("after 30 rollbacks a second, another key is not cached")
	}
}

func cutOffChangeFailsAtOnce(x *story) {
	client := x.StartClient("client", x.Addrs())
	defer client.Close()
	for _, n := range []*harness.SimNode{client, x.nodes[0]} {
		rows := harness.Open(x.T, n.Node, "rows", x.db.options(changeTimeout))
		x.during(rows, func() {}, "k")
		x.Isolate(n)
		for _, limit := range []time.Duration{5 * time.Second, 0} { // the first begins before the node knows
			begun := time.Now()
			x.expectRefusal(x.ctx, rows, cluster.ErrUnavailable, " this ", "k")
			if took := time.Since(begun); took > limit {
				x.Errorf("a Change on %s has held its locks for %v, want at most %v", n.Name(), took, limit)
			}
		}
	}
}

func changeWaitsAfterAPause(x *story) {
	x.nodes[0].Freeze()
	time.Sleep(6 * time.Second)
	x.nodes[0].Thaw()
	x.during(x.rows[0], func() {}, "k")
}
