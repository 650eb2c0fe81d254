//go:build unix

package outbox_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/peercache/peercache/outbox"
	"github.com/peercache/peercache/tests/tools/postgres"
)

// database is a server with the shop's tables. Its methods end the test if they fail.
type database struct {
	*sql.DB
	t testing.TB
	postgres.Server
}

func startDatabase(t testing.TB) *database {
	server := postgres.StartServer(t)
	db, err := sql.Open(driver, server.Address)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	d := &database{db, t, server}
	d.run(shopTables)
	return d
}

// with returns another pool. Its settings are added to the connection string.
func (d *database) with(driver, settings string) *database {
	db, err := sql.Open(driver, d.Address+" "+settings)
	must(d.t, err)
	d.t.Cleanup(func() { _ = db.Close() })
	return &database{db, d.t, d.Server}
}

func (d *database) run(statement string, args ...any) {
	d.t.Helper()
	_, err := d.Exec(statement, args...)
	must(d.t, err)
}

// begin runs a statement in a transaction, and leaves that open.
func (d *database) begin(statement string) *sql.Tx {
	d.t.Helper()
	tx, err := d.Begin()
	must(d.t, err)
	_, err = tx.Exec(statement)
	must(d.t, err)
	return tx
}

func (d *database) text(query string) string {
	d.t.Helper()
	var text sql.NullString
	must(d.t, d.QueryRow(query).Scan(&text))
	return text.String
}

func (d *database) migrate(config outbox.Config) {
	d.t.Helper()
	migration, err := config.SQL()
	must(d.t, err)
	d.run(migration)
}

func (d *database) records() string {
	return d.text(`SELECT string_agg(concat_ws('/', cache, kind, name), ' ' ORDER BY cache, kind, name) FROM peercache_outbox.records`)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t testing.TB, what string, done func() bool) {
	t.Helper()
	for begun := time.Now(); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Since(begun) > 90*time.Second {
			t.Fatalf("gave up waiting until %s", what)
		}
	}
}
