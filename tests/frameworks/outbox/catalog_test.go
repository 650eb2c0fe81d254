//go:build unix

package outbox_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/outbox"
)

var ordersConfig = outbox.Config{Rules: []outbox.Rule{{Table: "orders", Key: "id", Cache: "rows"}}}

// watched is a follower whose cache has an entry that no record names.
type watched struct {
	*database
	config   outbox.Config
	follower *outbox.Follower
	cache    *hookedCache
}

func (d *database) watch(config outbox.Config) watched {
	follower, cache := d.follow(config)
	return watched{d, config, follower, cache}
}

// expectClear makes a change, and starts another follower so that it need not wait for the next inspection.
func (w watched) expectClear(want bool, what string, change func()) {
	w.t.Helper()
	must(w.t, w.cache.Set(w.t.Context(), "unnamed", 1))
	change()
	w.run(`DELETE FROM peercache_outbox.rules WHERE rule LIKE 'unrecorded/%'`) // as if the next period had begun
	other, _ := w.followAsItIs(w.config)
	must(w.t, other.Close(w.t.Context()))
	must(w.t, w.follower.Wait(w.t.Context()))
	if _, err := w.cache.Get(w.t.Context(), "unnamed"); errors.Is(err, cluster.ErrNotFound) != want {
		w.t.Errorf("after %s: got %v, want a clear: %v", what, err, want)
	}
}

func (w watched) expectClearBy(want bool, statements ...string) {
	w.t.Helper()
	for _, statement := range statements {
		w.expectClear(want, statement, func() { w.run(statement) })
	}
}

// expectStart starts a follower, and checks what its Wait returns and which warnings it has.
func (d *database) expectStart(config outbox.Config, failure, warnings string) {
	d.t.Helper()
	follower, _ := d.followAsItIs(config)
	if err := follower.Wait(d.t.Context()); !strings.Contains(fmt.Sprint(err), failure) || (err != nil) != (follower.Stats().Failures > 0) {
		d.t.Errorf("Wait returned %v with %+v, want %q", err, follower.Stats(), failure)
	}
	if got := fmt.Sprint(follower.Warnings()); got != warnings {
		d.t.Errorf("got the warnings %s, want %s", got, warnings)
	}
	must(d.t, follower.Close(d.t.Context()))
}

// These changes fire no trigger, and leave none missing.
func testUnrecordedChanges(db *database) {
	db.run(`CREATE TYPE size AS ENUM ('S'); CREATE DOMAIN sizes AS size[];
		CREATE TABLE orders (id int, price int, stock int DEFAULT 1, sizes sizes) PARTITION BY LIST (id);
		CREATE TABLE one PARTITION OF orders FOR VALUES IN (1)`)
	db.watch(ordersConfig).expectClearBy(true,
		`ALTER TABLE one DISABLE TRIGGER USER; INSERT INTO one VALUES (1); DO $$ DECLARE t text; BEGIN
			FOR t IN SELECT tgname FROM pg_trigger WHERE tgrelid = 'one'::regclass LOOP EXECUTE 'ALTER TABLE one ENABLE ALWAYS TRIGGER ' || t; END LOOP; END $$`,
		`ALTER TABLE orders ALTER price TYPE int USING price * 100`,
		`ALTER TABLE orders ALTER stock TYPE int USING stock * 100`,
		`ALTER TABLE orders ADD note text DEFAULT 'new'`,
		`ALTER TYPE size RENAME VALUE 'S' TO 'small'`,
		`CREATE TABLE two (LIKE orders); INSERT INTO two VALUES (2); ALTER TABLE orders ATTACH PARTITION two FOR VALUES IN (2)`,
		`ALTER TABLE orders DETACH PARTITION two; DELETE FROM two; ALTER TABLE orders ATTACH PARTITION two FOR VALUES IN (2)`,
		`ALTER TABLE orders DETACH PARTITION one`,
	)
	db.run(`CREATE TABLE stock (size size)`)
	db.watch(outbox.Config{Rules: []outbox.Rule{{Table: "stock", Key: "size", Cache: "sizes"}}}).
		expectClearBy(true, `ALTER TYPE size RENAME VALUE 'small' TO 'S'`)
}

type Order struct {
	gorm.Model
	Name   string  `gorm:"size:40;not null;default:'none'"`
	Price  float64 `gorm:"type:decimal(10,2);default:0.00"`
	Count  int16
	Sold   bool      `gorm:"default:false"`
	Placed time.Time `gorm:"default:CURRENT_TIMESTAMP"`
	Extra  string    `gorm:"type:jsonb;default:'{}'"`
}

func testHarmlessChanges(db *database) {
	orm, err := gorm.Open(gormpostgres.New(gormpostgres.Config{Conn: db.with("pgx", "").DB}))
	must(db.t, err)
	must(db.t, orm.AutoMigrate(&Order{}))
	db.run(`INSERT INTO orders (count) VALUES (1); ALTER TABLE orders ADD added int DEFAULT 7`)
	w := db.watch(ordersConfig)
	const stamps = `SELECT string_agg(xmin::text, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'orders'::regclass`
	before := db.text(stamps)
	w.expectClear(false, "AutoMigrate", func() { must(db.t, orm.AutoMigrate(&Order{})) })
	if db.text(stamps) == before {
		db.t.Error("AutoMigrate has altered no column, so the model tests nothing")
	}
	w.expectClearBy(false,
		`ALTER TABLE orders ALTER count SET DEFAULT 3`, `ALTER TABLE orders ALTER count SET NOT NULL`,
		`ALTER TABLE orders ALTER count SET STATISTICS 500`, `GRANT SELECT (count) ON orders TO PUBLIC`,
		`VACUUM FULL orders, pg_trigger, pg_attribute`, `VACUUM (FREEZE) orders, pg_trigger`,
	)
}

func testNewPartition(db *database) {
	db.run(`CREATE TABLE orders (id int) PARTITION BY LIST (id)`)
	w := db.watch(ordersConfig)
	w.expectClearBy(false, `CREATE TABLE two PARTITION OF orders FOR VALUES IN (2)`)
	must(db.t, w.cache.Set(db.t.Context(), "2", 1))
	db.run(`INSERT INTO two VALUES (2)`)
	expectRemoved(db.t, w.follower, w.cache, "2")
	db.expectStart(ordersConfig, "<nil>", "[]")

	db.t.Log("a child table inherits no triggers")
	db.run(`DROP TABLE orders; CREATE TABLE orders (id int)`)
	db.migrate(ordersConfig)
	db.run(`CREATE TABLE two () INHERITS (orders)`)
	db.expectStart(ordersConfig, "<nil>", "[{two no_triggers}]")
	w.expectClearBy(true, `INSERT INTO two VALUES (2)`)

	node, cache := db.openCache("rows")
	follower, err := outbox.Follow(db.t.Context(), node, db.DB, ordersConfig, cache)
	must(db.t, err)
	if verdict := health.Watch(node).Verdict(db.t.Context()); !strings.Contains(fmt.Sprint(verdict.Conditions), "The partition two") {
		db.t.Errorf("the status is %v", verdict)
	}
	must(db.t, follower.Close(db.t.Context()))
	db.migrate(ordersConfig)
	db.expectStart(ordersConfig, "<nil>", "[]")
}

// Without its column, r.count would be an aggregate.
func testRenamedColumn(db *database) {
	db.SetMaxOpenConns(1) // so the plans from before are used
	defer db.SetMaxOpenConns(0)
	for _, column := range []string{"id", "count"} {
		db.run(`DROP SCHEMA IF EXISTS peercache_outbox CASCADE; DROP TABLE IF EXISTS orders; CREATE TABLE orders (` + column + ` int)`)
		config := outbox.Config{Rules: []outbox.Rule{{Table: "orders", Key: column, Cache: "rows"}}}
		db.migrate(config)
		db.expectRecords(`INSERT INTO orders VALUES (7)`, "rows/key/7")
		db.run(`ALTER TABLE orders RENAME ` + column + ` TO renamed`)
		for _, statement := range []string{`INSERT INTO orders VALUES (8)`, `UPDATE orders SET renamed = 9`, `DELETE FROM orders`} {
			db.expectRecords(statement, "rows/all/")
		}
		db.expectStart(config, "<nil>", "[{orders no_keys}]")
		db.migrate(config)
		db.expectRecords(`INSERT INTO orders VALUES (7)`, "rows/all/")
		db.run(`ALTER TABLE orders RENAME renamed TO ` + column)
		db.expectStart(config, "<nil>", "[{orders no_keys}]")
		db.migrate(config)
		db.expectRecords(`INSERT INTO orders VALUES (7)`, "rows/key/7")
	}
}

func testVirtualColumn(db *database) {
	db.run(`CREATE TABLE orders (tenant_id int, id text, stored text GENERATED ALWAYS AS (id || '!') STORED)`)
	db.migrate(outbox.Config{Rules: []outbox.Rule{
		{Table: "orders", Key: "stored", Cache: "stored"},
		{Table: "orders", KeyColumns: "tenant_id, id", Cache: "both"},
		{Table: "orders", KeyColumns: "id,tenant_id", Cache: "both"},
		{Table: "orders", KeyColumns: "id", Cache: "one"},
	}})
	db.expectRecords(`INSERT INTO orders VALUES (3, 'a:b\'), (4, NULL)`, `both/key/a\:b\\:3 one/key/a:b\ stored/key/a:b\!`)
	if db.text(`SELECT current_setting('server_version_num')::int >= 180000`) != "true" {
		return // older ones have no virtual columns
	}
	db.run(`ALTER TABLE orders ADD computed text GENERATED ALWAYS AS (id || '!')`)
	migration, err := outbox.Config{Rules: []outbox.Rule{{Table: "orders", Key: "computed", Cache: "rows"}}}.SQL()
	must(db.t, err)
	if _, err := db.Exec(migration); !strings.Contains(fmt.Sprint(err), "no stored column computed") {
		db.t.Errorf("the migration returned %v", err)
	}
	db.run(`UPDATE orders SET id = 'c'`)
}

// A cache may have the row of "bob" under "Bob".
func testLooseKeys(db *database) {
	db.run(`CREATE EXTENSION citext; CREATE TABLE orders (id text)`)
	db.migrate(ordersConfig)
	db.run(`ALTER TABLE orders ALTER id TYPE citext`)
	db.expectStart(ordersConfig, "citext", "[]")
	drop, err := ordersConfig.DropSQL()
	must(db.t, err)
	for _, before := range []string{"", drop} {
		db.run(before + `SELECT`)
		db.migrate(ordersConfig)
		db.expectRecords(`INSERT INTO orders VALUES ('bob')`, "rows/all/")
		db.expectStart(ordersConfig, "<nil>", "[{orders no_keys}]")
	}
	db.run(`CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE users (name text COLLATE caseless)`)
	db.migrate(outbox.Config{Rules: []outbox.Rule{{Table: "users", Key: "name", Cache: "users"}}})
	db.expectRecords(`INSERT INTO users VALUES ('bob')`, "users/all/")
}

func testReplicaRole(db *database) {
	db.migrate(rowsOnly)
	db.run(`ALTER TABLE products DISABLE TRIGGER USER; ALTER TABLE products ENABLE TRIGGER USER`)
	db.expectStart(rowsOnly, "replica role", "[]")
	db.migrate(rowsOnly)
	db.expectRecords(`SET LOCAL session_replication_role = replica; DELETE FROM products WHERE id = 1`, "rows/key/1")
	db.expectStart(rowsOnly, "<nil>", "[]")
}

// The follower has only the rights that the manual names.
func TestFailuresOfTheServer(t *testing.T) {
	db := startDatabase(t)
	db.SetMaxIdleConns(0) // a restart would break them
	db.run(fillShop)
	db.run(`ALTER SYSTEM SET wal_level = logical`)
	db.migrate(rowsOnly)
	db.run(`CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA peercache_outbox TO app;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA peercache_outbox TO app`)
	app := db.with(driver, "user=app")
	app.SetMaxIdleConns(0)
	follower, cache := app.followAsItIs(rowsOnly)
	w := watched{app, rowsOnly, follower, cache}
	w.expectClear(false, "a restart", db.RestartCleanly)

	t.Log("a standby without the last commit is promoted")
	promote := db.CopyToStandby()
	db.run(`DELETE FROM products WHERE id = 1`)
	must(t, follower.Wait(t.Context()))
	must(t, cache.Set(t.Context(), "1", 0))
	promote()
	expectRemoved(t, follower, cache, "1")

	t.Log("logical replication fills the table")
	db.run(`CREATE DATABASE source`)
	source := db.with(driver, "dbname=source")
	source.run(shopTables + `INSERT INTO products VALUES (100); CREATE PUBLICATION shop FOR TABLE products`)
	source.run(`SELECT pg_create_logical_replication_slot('shop', 'pgoutput')`)
	db.run(`CREATE SUBSCRIPTION shop CONNECTION '` + db.Address + ` dbname=source' PUBLICATION shop WITH (create_slot = false)`)
	await(t, "the row has arrived", func() bool { return db.text(`SELECT max(id) FROM products`) == "100" })
	app.expectStart(rowsOnly, "logical replication", "[]")
	_ = follower.Wait(t.Context()) // it fails if the follower has inspected since
	must(t, cache.Set(t.Context(), "100", 0))
	db.run(`DROP SUBSCRIPTION shop`)
	app.expectStart(rowsOnly, "<nil>", "[]")
	await(t, "the follower has recovered", func() bool { return follower.Wait(t.Context()) == nil })
	expectRemoved(t, follower, cache, "100")
}

// A crash empties an unlogged table, and may undo commits that did not wait for the disk. No record shows either.
func TestCrashClears(t *testing.T) {
	db := startDatabase(t)
	db.SetMaxIdleConns(0) // a restart would break them
	db.run(`CREATE UNLOGGED TABLE orders (id int)`)
	for _, config := range []outbox.Config{ordersConfig, rowsOnly} {
		follower, cache := db.follow(config)
		for range 2 {
			db.run(`SET synchronous_commit = off; DELETE FROM products; INSERT INTO products VALUES (1); INSERT INTO orders VALUES (1)`)
			must(t, follower.Wait(t.Context()))
			must(t, cache.Set(t.Context(), "1", 1))
			db.Restart()
			expectRemoved(t, follower, cache, "1")
		}
		watched{db, config, follower, cache}.expectClear(false, "a clean restart", db.RestartCleanly)
		must(t, follower.Close(t.Context()))
	}

	t.Log("a follower of another rule sees the crash first")
	follower, _ := db.follow(rowsOnly)
	must(t, follower.Close(t.Context()))
	db.Restart()
	db.expectStart(ordersConfig, "<nil>", "[]")
	db.run(addOutsider) // keeps the records
	db.followAsItIs(rowsOnly)
	if got := db.records(); got != "rows/all/" {
		t.Errorf("got the records %q", got)
	}
}

// A function stands in for Aurora. There, a failover that has lost commits looks like a clean restart.
func TestEachStartClearsWithoutATimeline(t *testing.T) {
	db := startDatabase(t)
	db.SetMaxIdleConns(0) // a restart would break them
	db.run(`CREATE FUNCTION aurora_version() RETURNS text RETURN '15'`)
	w := db.watch(rowsOnly)
	w.database = db.with(driver, "timezone=Asia/Tokyo")
	w.expectClear(false, "the start of a follower in another time zone", func() {})
	must(t, w.cache.Set(t.Context(), "1", 1))
	db.RestartCleanly()
	expectRemoved(t, w.follower, w.cache, "1")
	if noted := db.text(`SELECT version::json ->> 'Timeline' FROM peercache_outbox.rules`); noted != "" {
		t.Errorf("the noted timeline is %q, for which an older follower would clear at each inspection", noted)
	}
}

// The manual's cure for a publication of all tables.
func TestSubscriberOfAllTables(t *testing.T) {
	db := startDatabase(t)
	db.SetMaxIdleConns(0) // a restart would break them
	db.run(`ALTER SYSTEM SET wal_level = logical`)
	db.run(`ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'`)
	db.RestartCleanly()
	db.run(`CREATE DATABASE copy`)
	db.run(`CREATE PUBLICATION everything FOR ALL TABLES`)
	db.run(`SELECT pg_create_logical_replication_slot('copy', 'pgoutput')`)
	subscriber := db.with(driver, "dbname=copy")
	subscriber.run(shopTables)
	subscriber.run(`CREATE SUBSCRIPTION copy CONNECTION '` + db.Address + `' PUBLICATION everything WITH (create_slot = false, copy_data = false)`)
	db.follow(rowsOnly)
	db.run(`INSERT INTO products VALUES (100)`)
	await(t, "the subscriber has stopped", func() bool {
		return db.text(`SELECT apply_error_count > 0 FROM pg_stat_subscription_stats`) == "true"
	})
	subscriber.migrate(rowsOnly)
	drop, err := rowsOnly.DropSQL()
	must(t, err)
	subscriber.run(drop)
	await(t, "the row has arrived", func() bool { return subscriber.text(`SELECT max(id) FROM products`) == "100" })
}
