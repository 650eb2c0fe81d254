//go:build unix

package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/outbox"
)

func TestStatements(t *testing.T) {
	t.Run("pq", func(t *testing.T) { testStatements(t, startDatabase(t)) })
	t.Run("pgx", func(t *testing.T) {
		db := startDatabase(t)
		config, err := pgx.ParseConfig(db.Address)
		must(t, err)
		db.DB = stdlib.OpenDB(*config)
		defer db.Close()
		testStatements(t, db)
	})
}

func testStatements(t *testing.T, db *database) {
	for name, test := range map[string]func(*database){
		"triggers": testTriggers, "odd names": testOddNames, "missing parts": testMissingParts, "partitions": testPartitions,
		"odd records": testOddRecords, "late registration": testLateRegistration, "backlog": testBacklog,
		"unrecorded changes": testUnrecordedChanges, "reused ID": testReusedID, "columns": testColumns, "locked rule": testLockedRule,
		"new partition": testNewPartition, "renamed column": testRenamedColumn, "virtual column": testVirtualColumn,
		"loose keys": testLooseKeys, "replica role": testReplicaRole, "harmless changes": testHarmlessChanges,
		"serializable": testSerializable, "held records": testHeldRecords, "long backlog": testLongBacklog, "swapped records": testSwappedRecords,
		"local caches": testLocalCaches, "kinds of keys": testKindsOfKeys, "odd texts": testOddTexts, "wide removal": testWideRemoval,
		"slow reads": testSlowReads, "goose": testGoose, "unchanged migration": testUnchangedMigration, "temporary files": testTemporaryFiles,
		"no truncation": testNoTruncation, "rows of partitions": testRowsOfPartitions, "truncated partition": testTruncatedPartition,
		"foreign partition": testForeignPartition, "partition of another role": testPartitionOfAnotherRole, "rows with one tag": testRowsWithOneTag,
	} {
		t.Run(name, func(t *testing.T) {
			db.t = t
			db.run(`DROP SCHEMA IF EXISTS peercache_outbox, public CASCADE; CREATE SCHEMA public;` + shopTables + fillShop)
			test(db)
		})
	}
}

var rowsOnly = outbox.Config{Rules: shopConfig.Rules[:1]}

// hookedCache lets a test act between a follower's read of records and their deletion.
type hookedCache struct {
	*cluster.Cache[int]
	afterClear atomic.Pointer[func()] // runs once
}

func (c *hookedCache) Clear(ctx context.Context) error {
	if hook := c.afterClear.Swap(nil); hook != nil {
		defer (*hook)()
	}
	return c.Cache.Clear(ctx)
}

func (d *database) openCache(name string) (*cluster.Node, *hookedCache) {
	node := clustertest.Start(d.t, 1)[0]
	cache, err := cluster.NewCache(node, name, cluster.Options[int]{})
	must(d.t, err)
	return node, &hookedCache{Cache: cache}
}

func (d *database) follow(config outbox.Config) (*outbox.Follower, *hookedCache) {
	d.t.Helper()
	d.migrate(config)
	return d.followAsItIs(config)
}

func (d *database) followAsItIs(config outbox.Config) (*outbox.Follower, *hookedCache) {
	d.t.Helper()
	node, cache := d.openCache(config.Rules[0].Cache)
	follower, err := outbox.Follow(d.t.Context(), node, d.DB, config, cache)
	must(d.t, err)
	d.t.Cleanup(func() { must(d.t, follower.Close(context.Background())) })
	return follower, cache
}

func (d *database) expectRefusal(config outbox.Config, want string) {
	d.t.Helper()
	node, cache := d.openCache(config.Rules[0].Cache)
	if _, err := outbox.Follow(d.t.Context(), node, d.DB, config, cache); !strings.Contains(fmt.Sprint(err), want) {
		d.t.Errorf("got %v, want %q", err, want)
	}
}

func (d *database) expectRecords(statement, want string) {
	d.t.Helper()
	d.run(`DELETE FROM peercache_outbox.records`)
	d.run(statement)
	if got := d.records(); got != want {
		d.t.Errorf("%s has recorded %q, want %q", statement, got, want)
	}
}

func expectRemoved(t testing.TB, follower *outbox.Follower, cache *hookedCache, key string) {
	t.Helper()
	must(t, follower.Wait(t.Context()))
	if _, err := cache.Get(t.Context(), key); !errors.Is(err, cluster.ErrNotFound) {
		t.Errorf("got %v for %q, want a miss", err, key)
	}
}

func testTriggers(db *database) {
	db.migrate(shopConfig)
	db.migrate(rowsOnly)
	db.migrate(outbox.Config{Rules: []outbox.Rule{{Table: "categories", All: true, Cache: "menus"}}})
	db.run(`DROP ROLE IF EXISTS writer; CREATE ROLE writer; GRANT USAGE ON SCHEMA public TO writer; GRANT ALL ON products TO writer`)
	db.expectRecords(`UPDATE products SET id = 20, category = 2 WHERE id = 1`, "lists/tag/category:1 lists/tag/category:2 rows/key/1 rows/key/20")
	db.expectRecords(`SET LOCAL ROLE writer; INSERT INTO products VALUES (21)`, "rows/key/21")
	db.expectRecords(`INSERT INTO products VALUES (21), (22) ON CONFLICT (id) DO UPDATE SET price = 1`, "rows/key/21 rows/key/22")
	db.expectRecords(`SET LOCAL session_replication_role = replica; DELETE FROM products WHERE id = 21`, "rows/key/21")
	db.expectRecords(`DELETE FROM categories WHERE false`, "")
	db.expectRecords(`INSERT INTO categories VALUES (8), (9)`, "menus/all/")
	db.expectRecords(`INSERT INTO products SELECT generate_series(100, 5100), 1`, "lists/tag/category:1 rows/all/")
	db.expectRecords(`TRUNCATE products`, "lists/all/ rows/all/")
	drop, err := rowsOnly.DropSQL()
	must(db.t, err)
	db.expectRecords(drop+`TRUNCATE products`, "lists/all/")
}

func testOddNames(db *database) {
	for _, odd := range []string{`Ü'"; \ $body$ %s {schema} $1 --.`, "names", "event", "r"} {
		quoted := pq.QuoteIdentifier(odd)
		db.run(fmt.Sprintf(`CREATE SCHEMA %[1]s; CREATE TABLE %[1]s.%[1]s (%[1]s text)`, quoted))
		db.run(fmt.Sprintf(`CREATE TABLE %[1]s.parts (%[1]s text) PARTITION BY LIST (%[1]s); CREATE TABLE %[1]s.part PARTITION OF %[1]s.parts DEFAULT`, quoted))
		for _, table := range []string{odd, "parts"} {
			follower, cache := db.follow(outbox.Config{Schema: odd, Rules: []outbox.Rule{{Schema: odd, Table: table, Key: odd, Prefix: odd, Cache: odd}}})
			must(db.t, cache.Set(db.t.Context(), odd+odd, 1))
			db.run(fmt.Sprintf(`INSERT INTO %s.%s VALUES ($1)`, quoted, pq.QuoteIdentifier(table)), odd)
			expectRemoved(db.t, follower, cache, odd+odd)
			must(db.t, follower.Close(db.t.Context()))
		}
	}
}

func testMissingParts(db *database) {
	db.expectRefusal(rowsOnly, "has Config.SQL run?")
	for _, c := range [][2]string{
		{`ALTER TABLE products DISABLE TRIGGER USER`, "lacks enabled triggers"},
		{`DROP TABLE peercache_outbox.records`, `records" does not exist`},
		{`DROP TABLE peercache_outbox.followers`, `followers" does not exist`},
		{`DROP TABLE products`, `"products" lacks`},
	} {
		db.migrate(rowsOnly)
		db.run(c[0])
		db.expectRefusal(rowsOnly, c[1])
	}
}

// The check of unchanged triggers takes no lock, so it cannot wait for another follower.
func testLockedRule(db *database) {
	db.follow(rowsOnly)
	holder, err := db.BeginTx(db.t.Context(), nil)
	must(db.t, err)
	defer holder.Rollback()
	_, err = holder.Exec(`SELECT FROM peercache_outbox.rules FOR UPDATE`)
	must(db.t, err)
	node, cache := db.openCache("rows")
	follower, err := outbox.Follow(db.t.Context(), node, db.DB, rowsOnly, cache)
	must(db.t, err)
	must(db.t, follower.Close(db.t.Context()))
}

func testPartitions(db *database) {
	db.run(`CREATE TABLE orders (id int) PARTITION BY LIST (id); CREATE TABLE one PARTITION OF orders FOR VALUES IN (1)`)
	config := outbox.Config{Rules: []outbox.Rule{{Table: "orders", Key: "id", Cache: "rows"}}}
	db.migrate(config)
	db.run(`CREATE TABLE two PARTITION OF orders FOR VALUES IN (2)`)
	db.expectRecords(`INSERT INTO one VALUES (1)`, "rows/key/1")
	db.expectRecords(`UPDATE orders SET id = 2`, "rows/key/1 rows/key/2")
	db.follow(config)
	db.run(`ALTER TABLE two DISABLE TRIGGER USER`)
	db.expectRefusal(config, "two lacks")
	config.Rules[0].Table = "one"
	db.migrate(config)
	db.expectRefusal(config, "topmost")
}

// Impossible keys, and the backlog and the follower of another cache, are not in the way.
func testOddRecords(db *database) {
	db.migrate(rowsOnly)
	db.run(`INSERT INTO peercache_outbox.records (cache, kind, name) SELECT 'newer', 'key', generate_series(0, 10000);
		INSERT INTO peercache_outbox.followers (follower, node, caches, expires) VALUES ('f', 'n', '["other"]', 'infinity')`)
	follower, cache := db.follow(rowsOnly)
	must(db.t, cache.Set(db.t.Context(), "1", 1))
	db.run(`INSERT INTO peercache_outbox.records (cache, kind, name) VALUES
		('rows', 'key', ''), ('rows', 'tag', ''), ('rows', 'key', repeat('k', 4097)), ('rows', 'key', repeat('k', 4096)), ('rows', 'key', '1')`)
	expectRemoved(db.t, follower, cache, "1")
	if stats := follower.Stats(); stats.Dropped != 3 || stats.Unfollowed == 0 || db.records() != "newer/all/" {
		db.t.Errorf("got %+v, and the records %.100q", stats, db.records())
	}
}

// A follower that registers during a round already holds its records back, until it expires.
func testLateRegistration(db *database) {
	follower, cache := db.follow(rowsOnly)
	cache.afterClear.Store(new(func() {
		db.run(`INSERT INTO peercache_outbox.followers (follower, node, caches, expires) VALUES ('f', 'n', '["rows"]', 'infinity')`)
	}))
	db.run(`INSERT INTO peercache_outbox.records (cache, created) VALUES ('rows', now() - interval '1 hour')`)
	for range 2 {
		must(db.t, follower.Wait(db.t.Context()))
	}
	if stats := follower.Stats(); stats.Outside != 1 || int(stats.OldestRecord.Hours()) != 1 || db.records() != "rows/all/" {
		db.t.Errorf("got %+v, and the records %q", stats, db.records())
	}
	db.awaitEvictions()
}

// The Clear for a backlog does not cover an older record that commits after it.
func testBacklog(db *database) {
	follower, cache := db.follow(rowsOnly)
	before := follower.Stats().Clears
	late := db.begin(`DELETE FROM products WHERE id = 1`)
	cache.afterClear.Store(new(func() { must(db.t, errors.Join(cache.Set(db.t.Context(), "1", 1), late.Commit())) }))
	db.run(`INSERT INTO peercache_outbox.records (cache, kind, name) SELECT 'rows', 'key', generate_series(2, 120000)`)
	must(db.t, follower.Wait(db.t.Context()))
	expectRemoved(db.t, follower, cache, "1")
	if clears := follower.Stats().Clears - before; clears != 1 || db.records() != "" {
		db.t.Errorf("got %d clears, and the records %.100q", clears, db.records())
	}
}

// A database that comes back with older data gives the ID of an applied record to a new one.
func testReusedID(db *database) {
	follower, cache := db.follow(rowsOnly)
	db.run(`INSERT INTO peercache_outbox.followers (follower, node, caches, expires) VALUES ('f', 'n', '["rows"]', 'infinity')`)
	for range 2 {
		must(db.t, cache.Set(db.t.Context(), "1", 1))
		db.run(`TRUNCATE peercache_outbox.records RESTART IDENTITY; INSERT INTO peercache_outbox.records (cache, kind, name) VALUES ('rows', 'key', '1');
			INSERT INTO peercache_outbox.records (cache, kind) SELECT 'rows', 'key' FROM generate_series(1, 1001)`)
		await(db.t, "the records are so old that the follower keeps its read", func() bool { return follower.Stats().OldestRecord > time.Second })
		expectRemoved(db.t, follower, cache, "1")
	}
}

// Two held records are deleted while two of a long transaction appear. The IDs have the same count, sum and XOR.
func testSwappedRecords(db *database) {
	follower, cache := db.follow(rowsOnly)
	db.run(addOutsider)
	const addOld = `INSERT INTO peercache_outbox.records (cache, id, kind, name, created) OVERRIDING SYSTEM VALUE
		SELECT 'rows', id, 'key', id, now() - interval '1 hour' FROM `
	db.run(addOld + `unnest(ARRAY[8193, 8194] || ARRAY(SELECT generate_series(9000, 11000))) id`)
	must(db.t, follower.Wait(db.t.Context()))
	must(db.t, cache.Set(db.t.Context(), "8195", 1))
	db.run(`DELETE FROM peercache_outbox.records WHERE id IN (8193, 8194);` + addOld + `unnest(ARRAY[8192, 8195]) id`)
	expectRemoved(db.t, follower, cache, "8195")
}

// The text of the refused columns depends on the writer's session, or differs from what a driver reads.
func testColumns(db *database) {
	db.run(`CREATE TYPE size AS ENUM ('S'); CREATE DOMAIN code AS uuid; CREATE DOMAIN birthday AS date;
		CREATE TABLE things (id bigint, label varchar(8), size size, code code, sold bool, padded char(8), born birthday, tags text[], hash bytea)`)
	for columns, refused := range map[string]bool{"id label size code sold": false, "padded born tags hash absent ctid count": true} {
		for column := range strings.FieldsSeq(columns) {
			migration, err := outbox.Config{Rules: []outbox.Rule{{Table: "things", Tag: column, Cache: "rows"}}}.SQL()
			must(db.t, err)
			if _, err := db.Exec(migration); (err != nil) != refused || refused && !strings.Contains(err.Error(), column) {
				db.t.Errorf("the migration for the column %s returned %v", column, err)
			}
		}
	}
}
