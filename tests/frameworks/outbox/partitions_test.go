//go:build unix

package outbox_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/outbox"
)

const partitionedOrders = `CREATE TABLE orders (id int, shop text) PARTITION BY LIST (id); CREATE TABLE one PARTITION OF orders FOR VALUES IN (1);`

// All partitions but the first are newer than the migration.
func testRowsOfPartitions(db *database) {
	db.SetMaxOpenConns(1) // so the plans and the count of earlier statements are there
	defer db.SetMaxOpenConns(0)
	db.run(partitionedOrders)
	config := outbox.Config{Rules: []outbox.Rule{ordersConfig.Rules[0], {Table: "orders", KeyColumns: "id, shop", Cache: "pairs"}}}
	db.migrate(config)
	db.run(`CREATE TABLE two (shop text, id int); ALTER TABLE orders ATTACH PARTITION two FOR VALUES IN (2);
		CREATE TABLE rest PARTITION OF orders DEFAULT PARTITION BY HASH (id); CREATE TABLE deep PARTITION OF rest FOR VALUES WITH (MODULUS 1, REMAINDER 0)`)
	db.expectRecords(`INSERT INTO two VALUES ('a:', 2)`, `pairs/key/2:a\: rows/key/2`)
	db.expectRecords(`UPDATE two SET shop = NULL`, `pairs/key/2:a\: rows/key/2`)
	db.expectRecords(`UPDATE orders SET id = 3`, "rows/key/2 rows/key/3")
	db.expectRecords(`UPDATE deep SET id = 4`, "rows/key/3 rows/key/4")
	db.expectRecords(`SET LOCAL session_replication_role = replica; DELETE FROM deep`, "rows/key/4")
	db.expectRecords(`INSERT INTO deep VALUES (NULL)`, "")

	const bulk = `INSERT INTO deep SELECT generate_series(10, 6000)`
	db.run(`DELETE FROM peercache_outbox.records;` + bulk)
	if got := db.text(`SELECT count(*) || ' ' || count(*) FILTER (WHERE kind = 'all') FROM peercache_outbox.records WHERE cache = 'rows'`); got != "5001 1" {
		db.t.Errorf("a large write has these records, and records for the whole cache: %s", got)
	}
	db.expectRecords(`BEGIN; SAVEPOINT s;`+bulk+`; ROLLBACK TO s; DELETE FROM deep WHERE id = 10; COMMIT`, "rows/key/10")

	db.run(`ALTER TABLE orders RENAME shop TO renamed`)
	db.expectRecords(`DELETE FROM deep WHERE id = 11`, "pairs/all/ rows/key/11")
	_, drop := scripts(db.t, config)
	db.expectRecords(drop+`DELETE FROM deep WHERE id = 12`, "")
	db.migrate(outbox.Config{Rules: []outbox.Rule{{Table: "orders", All: true, Cache: "menus"}}})
	db.expectRecords(`DELETE FROM deep WHERE id BETWEEN 13 AND 15`, "menus/all/")

	db.t.Log("a detached partition keeps only its idle triggers")
	db.migrate(ordersConfig)
	db.run(`ALTER TABLE orders DETACH PARTITION one; DROP TABLE orders; ALTER TABLE one RENAME TO orders`)
	db.expectRefusal(ordersConfig, "orders lacks")
	db.migrate(ordersConfig)
	db.expectRecords(`INSERT INTO orders VALUES (1)`, "rows/key/1")
}

func testRowsWithOneTag(db *database) {
	db.SetMaxOpenConns(1) // so the settings of earlier transactions are there
	defer db.SetMaxOpenConns(0)
	db.run(partitionedOrders)
	db.migrate(outbox.Config{Rules: []outbox.Rule{{Table: "orders", Tag: "shop", Cache: "lists"}}})
	const insert = `INSERT INTO orders VALUES (1, 'a');`
	db.expectRecords(`INSERT INTO orders SELECT 1, 'a' FROM generate_series(1, 6000)`, "lists/tag/a")
	db.expectRecords(insert, "lists/tag/a")
	db.expectRecords(`BEGIN; SAVEPOINT s;`+insert+`ROLLBACK TO s;`+insert+`COMMIT`, "lists/tag/a")
	db.expectRecords(insert+`UPDATE orders SET shop = 'b'`, "lists/tag/a lists/tag/a lists/tag/b")
	db.expectRecords(`ALTER TABLE orders RENAME shop TO renamed; DELETE FROM orders`, "lists/all/")
}

// A new partition has no trigger for TRUNCATE.
func testTruncatedPartition(db *database) {
	db.run(partitionedOrders)
	w := db.watch(ordersConfig)
	db.run(`CREATE TABLE two PARTITION OF orders FOR VALUES IN (2); INSERT INTO two VALUES (2)`)
	w.expectClearBy(true, `TRUNCATE two`) // before an inspection has seen the partition
	w.expectClearBy(false, `INSERT INTO two VALUES (2)`)
	w.expectClearBy(true, `TRUNCATE two`)
}

func testForeignPartition(db *database) {
	db.run(partitionedOrders + `CREATE TABLE remote (LIKE orders); CREATE EXTENSION postgres_fdw;
		DO $$ BEGIN EXECUTE format('CREATE SERVER self FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host %L, port %L, dbname %L);
			CREATE USER MAPPING FOR CURRENT_USER SERVER self OPTIONS (user %L)',
			current_setting('unix_socket_directories'), current_setting('port'), current_database(), current_user); END $$`)
	db.migrate(ordersConfig)
	db.run(`CREATE FOREIGN TABLE far PARTITION OF orders FOR VALUES IN (2) SERVER self OPTIONS (table_name 'remote')`)
	_, drop := scripts(db.t, ordersConfig)
	for _, before := range []string{"", drop} {
		db.expectRecords(`INSERT INTO orders VALUES (2)`, "rows/key/2")
		db.expectRecords(`DELETE FROM far`, "rows/key/2")
		db.run(before + `SELECT`)
		db.migrate(ordersConfig)
	}
	db.expectRecords(`INSERT INTO orders VALUES (2)`, "rows/key/2")
	db.expectStart(ordersConfig, "<nil>", "[{far no_triggers}]")
	db.watch(ordersConfig).expectClearBy(true, `DELETE FROM remote`)

	db.run(`CREATE FOREIGN TABLE far_child () INHERITS (products) SERVER self`)
	migration, _ := scripts(db.t, rowsOnly)
	if _, err := db.Exec(migration); !strings.Contains(fmt.Sprint(err), `"far_child" is a foreign table`) {
		db.t.Errorf("the migration returned %v", err)
	}
}

func testPartitionOfAnotherRole(db *database) {
	db.run(partitionedOrders + `CREATE ROLE keeper; GRANT ALL ON SCHEMA public TO keeper; ALTER TABLE orders OWNER TO keeper`)
	db.migrate(ordersConfig)
	db.expectRecords(`SET LOCAL ROLE keeper; CREATE TABLE two PARTITION OF orders FOR VALUES IN (2); INSERT INTO two VALUES (2)`, "rows/key/2")
}

// Triggers belong to a table, and not to its name.
func TestSwappedTableClears(t *testing.T) {
	db := startDatabase(t)
	_, cache := db.follow(rowsOnly)
	db.run(`CREATE TABLE newer (LIKE products INCLUDING ALL); ALTER TABLE products RENAME TO older; ALTER TABLE newer RENAME TO products`)
	for range 2 {
		must(t, cache.Set(t.Context(), "1", 1))
		await(t, "an inspection has cleared the cache", func() bool {
			_, err := cache.Get(t.Context(), "1")
			return errors.Is(err, cluster.ErrNotFound)
		})
	}
}

func TestFollowersShareTheirClears(t *testing.T) {
	db := startDatabase(t)
	db.migrate(rowsOnly)
	db.run(`CREATE TABLE child () INHERITS (products)`)
	begun := time.Now()
	for range 3 {
		db.followAsItIs(rowsOnly)
	}
	const lastRecord = `(SELECT last_value FROM peercache_outbox.records_id_seq)`
	before := db.text(`SELECT ` + lastRecord)
	await(t, "three clears are requested", func() bool { return db.text(`SELECT `+lastRecord+` >= 3 + `+before) == "true" })
	if took := time.Since(begun); took < 20*time.Second {
		t.Errorf("the followers have requested three more clears within %v", took)
	}
}
