//go:build unix

package outbox_test

import (
	"strconv"
	"testing"
	"testing/fstest"

	"github.com/pressly/goose/v3"

	"github.com/peercache/peercache/outbox"
)

var twoTables = outbox.Config{Rules: []outbox.Rule{rowsOnly.Rules[0], {Table: "categories", All: true, Cache: "menus"}}}

func scripts(t testing.TB, config outbox.Config) (up, down string) {
	up, err := config.SQL()
	must(t, err)
	down, err = config.DropSQL()
	must(t, err)
	return up, down
}

// start runs a script in the background. The result waits for its end.
func (d *database) start(script string) (wait func()) {
	done := make(chan error, 1)
	go func() {
		_, err := d.Exec(script)
		done <- err
	}()
	return func() {
		d.t.Helper()
		must(d.t, <-done)
	}
}

func (d *database) awaitWaiting(count int) {
	d.t.Helper()
	await(d.t, "the migration waits", func() bool {
		return d.text(`SELECT count(*) FROM pg_stat_activity WHERE wait_event_type IN ('Lock', 'Timeout') AND query LIKE 'DO %'`) == strconv.Itoa(count)
	})
}

func testGoose(db *database) {
	up, down := scripts(db.t, twoTables)
	provider, err := goose.NewProvider(goose.DialectPostgres, db.DB, fstest.MapFS{
		"1_plain.sql":   {Data: []byte("-- +goose Up\n" + up + "-- +goose Down\n" + down)},
		"2_wrapped.sql": {Data: []byte("-- +goose Up\n-- +goose StatementBegin\n" + up + "-- +goose StatementEnd\n")},
	})
	must(db.t, err)
	_, err = provider.Up(db.t.Context())
	must(db.t, err)
	db.expectRecords(`DELETE FROM products WHERE id = 1`, "rows/key/1")
	_, err = provider.DownTo(db.t.Context(), 0)
	must(db.t, err)
	db.expectRecords(`DELETE FROM products`, "")
}

// The migration ends although a writer never does, and keeps the caller's settings.
func testUnchangedMigration(db *database) {
	db.migrate(rowsOnly)
	writer := db.begin(raisePrices)
	defer writer.Rollback()
	up, _ := scripts(db.t, rowsOnly)
	db.expectRecords(up, "rows/all/")
	own := db.begin(`SET LOCAL lock_timeout = '7s';` + up)
	defer own.Rollback()
	var timeout string
	must(db.t, own.QueryRow(`SHOW lock_timeout`).Scan(&timeout))
	if timeout != "7s" {
		db.t.Errorf("the migration has left a lock_timeout of %q", timeout)
	}
}

// A standby replays the exclusive lock of a truncation, which cancels a pg_dump there.
func testNoTruncation(db *database) {
	expectProtected := func(want string) {
		db.t.Helper()
		got := db.text(`SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class
			WHERE relnamespace = 'peercache_outbox'::regnamespace AND 'vacuum_truncate=off' = ANY (reloptions)`)
		if got != want {
			db.t.Errorf("truncation is off for %q, want %q", got, want)
		}
	}
	db.migrate(rowsOnly)
	expectProtected("followers records rules")

	db.t.Log("a follower neither sets nor demands it")
	db.run(`ALTER TABLE peercache_outbox.records RESET (vacuum_truncate)`)
	db.expectStart(rowsOnly, "<nil>", "[]")
	expectProtected("followers rules")

	db.t.Log("a role that does not own the outbox can still migrate its own table")
	db.run(`CREATE ROLE guest; GRANT CREATE ON DATABASE postgres TO guest; GRANT ALL ON SCHEMA public, peercache_outbox TO guest;
		GRANT ALL ON ALL TABLES IN SCHEMA peercache_outbox TO guest; ALTER TABLE categories OWNER TO guest`)
	ofGuest, _ := scripts(db.t, outbox.Config{Rules: twoTables.Rules[1:]})
	db.run(`SET LOCAL ROLE guest;` + ofGuest)

	db.t.Log("the migration waits for no writer, and no writer for it")
	up, _ := scripts(db.t, rowsOnly)
	writer := db.begin(raisePrices)
	migration := db.begin(up)
	must(db.t, writer.Commit())
	db.run(`SET LOCAL lock_timeout = '1s';` + raisePrices)
	must(db.t, migration.Commit())

	db.run(`DELETE FROM peercache_outbox.records`)
	db.run(`VACUUM peercache_outbox.records`)
	if db.text(`SELECT pg_relation_size('peercache_outbox.records')`) == "0" {
		db.t.Error("VACUUM has truncated the table")
	}

	db.t.Log("a later migration does not wait for a vacuum")
	vacuum := db.begin(`LOCK peercache_outbox.records IN SHARE UPDATE EXCLUSIVE MODE`)
	defer vacuum.Rollback()
	db.migrate(rowsOnly)
}

func TestMigrationYields(t *testing.T) {
	db := startDatabase(t)
	db.run(fillShop)
	// On a busy machine, the writer's check for a deadlock must not come before the migration gets the CPU.
	writers := db.with(driver, "deadlock_timeout=20s")
	up, down := scripts(t, twoTables)
	for _, script := range []string{up, down} {
		writer := writers.begin(`DELETE FROM categories WHERE false`)
		wait := db.start(script)
		db.awaitWaiting(1)
		writers.run(`SELECT FROM categories; INSERT INTO categories VALUES (0) ON CONFLICT DO NOTHING`) // would queue until the writer ends
		_, err := writer.Exec(raisePrices)
		must(t, err)
		must(t, writer.Commit())
		wait()
	}
	db.expectRecords(raisePrices, "")

	t.Log("replicas take turns, also if each has an old snapshot")
	for _, isolation := range []string{`read\\ committed`, "serializable"} {
		db.run(`DROP SCHEMA peercache_outbox CASCADE`)
		replicas := db.with(driver, `options='-c default_transaction_isolation=`+isolation+`'`)
		first := replicas.begin(up)
		waits := []func(){replicas.start(up), replicas.start(up)}
		db.awaitWaiting(2)
		must(t, first.Commit())
		for _, wait := range waits {
			wait()
		}
		db.expectRecords(`UPDATE products SET price = 0 WHERE id = 1`, "rows/key/1")
	}
}
