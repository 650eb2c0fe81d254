//go:build unix

package outbox_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/outbox"
	"github.com/peercache/peercache/tests/frameworks/released"
)

// printsMigration makes the released test program print its migration for a Config.
const printsMigration = `package outbox_test

import ("encoding/json"; "os"; "github.com/peercache/peercache/outbox")

func init() {
	var config outbox.Config
	if json.Unmarshal([]byte(os.Getenv("MIGRATE")), &config) == nil {
		migration, _ := config.SQL()
		os.Stdout.WriteString(migration)
		os.Exit(0)
	}
}`

// buildReleased returns the replica of a release, without that release's tests.
func buildReleased(t testing.TB, release released.Release) string {
	dir := filepath.Join(release.CheckOut(t), "tests/frameworks/outbox")
	must(t, os.WriteFile(filepath.Join(dir, "print_test.go"), []byte(printsMigration), 0o644))
	program := filepath.Join(dir, "replica")
	released.Run(t, dir, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-o", program, "print_test.go", "replica_test.go", "firewall_test.go", "database_test.go")
	return program
}

func (d *database) migrateWith(program string, config outbox.Config) {
	text, err := json.Marshal(config)
	must(d.t, err)
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), "MIGRATE="+string(text))
	migration, err := cmd.Output()
	must(d.t, err)
	d.run(string(migration))
}

// startReleasedDatabase returns a database with the tables of a release, and the address for an application. That
// has rights only for these tables.
func startReleasedDatabase(t *testing.T, program string) (db *database, app string) {
	db = startDatabase(t)
	db.migrateWith(program, shopConfig)
	db.run(`CREATE ROLE app LOGIN; GRANT SELECT ON products TO app; GRANT USAGE ON SCHEMA peercache_outbox TO app;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA peercache_outbox TO app`)
	return db, db.Address + " user=app"
}

// A deploy does not migrate the database, so the tables may be much older than any follower in the cluster.
func TestOldTablesOpen(t *testing.T) {
	for _, old := range []struct {
		version, commit string
		oldTriggers     bool
	}{
		{"v0.7.0", "daa9a544", true},
		{"v0.8.0", "614dbeec", true},
		{"v0.9.0", "338b518b", false},
		{"v0.10.0", "904861ce", false},
		{"v0.13.0", "75d93770", false},
	} {
		t.Run(old.version, func(t *testing.T) {
			program := buildReleased(t, released.Release{Version: old.version, Commit: old.commit})
			testOldTables(t, program, old.oldTriggers)
			if old.version == "v0.7.0" {
				testOldRuleForCitext(t, program)
			}
			if old.version == "v0.13.0" {
				testOldPartitions(t, program)
			}
		})
	}
}

func testOldTables(t *testing.T, program string, oldTriggers bool) {
	db, app := startReleasedDatabase(t, program)
	const raisePrices = `UPDATE products SET price = price + 1`
	old := startProgram(t, program, app, nil)
	db.changeInAllWays(old)
	must(t, old.leave())
	db.run(raisePrices)

	if oldTriggers {
		t.Log("this version asks for the new migration")
		db.expectRefusal(rowsOnly, "Config.SQL")
	} else {
		t.Log("this version follows the tables as the release has left them")
		present := startReplica(t, app, nil)
		await(t, "the records are applied", func() bool { return db.records() == "" })
		db.changeInAllWays(present)
		must(t, present.leave())
		db.run(raisePrices)
	}

	t.Log("the new migration keeps the records")
	before := strings.Fields(db.records())
	db.migrate(shopConfig)
	after := strings.Fields(db.records())
	if len(before) == 0 || slices.ContainsFunc(before, func(record string) bool { return !slices.Contains(after, record) }) {
		t.Errorf("the records were %s, and are %s", before, after)
	}
	present := startReplica(t, app, nil)
	await(t, "the records are applied", func() bool { return db.records() == "" })
	db.changeInAllWays(present)
	must(t, present.leave())
	db.expectStart(rowsOnly, "<nil>", "[]")

	if oldTriggers {
		t.Log("the released migration restores its triggers")
		db.migrateWith(program, shopConfig)
		db.expectRefusal(rowsOnly, "v0.8.0 or earlier: run Config.SQL")
	}
}

// The new migration turns such a rule into one that clears the cache.
func testOldRuleForCitext(t *testing.T, program string) {
	db := startDatabase(t)
	db.run(`CREATE EXTENSION citext; CREATE TABLE orders (id citext)`)
	db.migrateWith(program, ordersConfig)
	db.expectRefusal(ordersConfig, "Config.SQL")
	db.migrate(ordersConfig)
	db.expectStart(ordersConfig, "<nil>", "[{orders no_keys}]")
}

func TestUpgrade(t *testing.T) {
	for _, release := range released.Compatible {
		t.Run(release.Version, func(t *testing.T) {
			program := buildReleased(t, release)
			testUpgrade(t, program)
			testUpgradeOfPartitions(t, program)
		})
	}
}

func testUpgrade(t *testing.T, program string) {
	db, app := startReleasedDatabase(t, program)
	db.expectStart(rowsOnly, "<nil>", "[]")

	t.Log("both followers work with the released tables and triggers")
	old := startProgram(t, program, app, nil)
	present := startReplica(t, app, nil, old)
	db.changeInAllWays(old, present)

	t.Log("and after the new migration, while the released follower polls")
	db.migrate(shopConfig)
	db.changeInAllWays(old, present)

	t.Log("neither takes the other's notes for a change")
	const notes = `SELECT string_agg(xmin::text, ' ' ORDER BY rule) FROM peercache_outbox.rules`
	startBoth := func() {
		must(t, startProgram(t, program, app, nil, old).leave())
		must(t, startReplica(t, app, nil, old).leave())
	}
	startBoth()
	before := db.text(notes)
	startBoth()
	if after := db.text(notes); after != before {
		t.Errorf("the notes had the versions %s, and now have %s", before, after)
	}

	t.Log("a crash clears the caches of both")
	db.awaitCurrent(old, present)
	loads := func() uint64 { return old.call(request{Read: idCount}).Loads + present.call(request{}).Loads }
	loaded := loads()
	db.SetMaxIdleConns(0)
	db.Restart()
	db.SetMaxIdleConns(2)
	await(t, "the rows are loaded again", func() bool { return loads() >= loaded+idCount })
	await(t, "all caches are cleared", func() bool { return db.records() == "" })

	t.Log("the new follower polls, and a released replica runs its migration again")
	must(t, old.leave())
	old = startProgram(t, program, app, nil, present)
	db.changeInAllWays(old, present)
	db.migrateWith(program, shopConfig)
	db.changeInAllWays(old, present)

	t.Log("the released follower works alone after the new migration")
	db.migrate(shopConfig)
	must(t, old.leave())
	must(t, present.leave())
	db.changeInAllWays(startProgram(t, program, app, nil))
}

// startPartitioned returns a database with the release's migration on a partitioned table, and a function that adds a partition.
func startPartitioned(t *testing.T, program string) (db *database, addPartition func(id int)) {
	db = startDatabase(t)
	db.run(`DROP TABLE products;
		CREATE TABLE products (id int PRIMARY KEY, category int REFERENCES categories ON DELETE CASCADE, price int) PARTITION BY RANGE (id);
		CREATE TABLE rest PARTITION OF products DEFAULT`)
	db.migrateWith(program, shopConfig)
	return db, func(id int) {
		db.run(fmt.Sprintf(`CREATE TABLE p%[1]d PARTITION OF products FOR VALUES FROM (%[1]d) TO (%[1]d + 1)`, id))
	}
}

// The migrations up to v0.13.0 have only triggers for statements.
func testOldPartitions(t *testing.T, program string) {
	db, addPartition := startPartitioned(t, program)
	t.Log("a partition without triggers clears the cache")
	addPartition(1_000_001)
	db.expectStart(rowsOnly, "<nil>", "[{p1000001 no_triggers}]")
	w := watched{database: db, config: rowsOnly}
	w.follower, w.cache = db.followAsItIs(rowsOnly)
	w.expectClearBy(true, `INSERT INTO p1000001 VALUES (1000001); DELETE FROM p1000001`)
	must(t, w.follower.Close(t.Context()))

	db.migrate(shopConfig)
	db.expectStart(rowsOnly, "<nil>", "[]")
}

func testUpgradeOfPartitions(t *testing.T, program string) {
	db, addPartition := startPartitioned(t, program)
	old := startProgram(t, program, db.Address, nil)
	present := startReplica(t, db.Address, nil, old)
	db.changeInAllWays(old, present)

	t.Log("a released follower starts after the new migration, and the released migration undoes nothing")
	db.migrate(shopConfig)
	addPartition(1_000_002)
	must(t, old.leave())
	old = startProgram(t, program, db.Address, nil, present)
	db.changeInAllWays(old, present)
	db.migrateWith(program, shopConfig)
	db.changeInAllWays(old, present)
	must(t, old.leave())
	must(t, present.leave())
	addPartition(1_000_003)
	db.expectRecords(`INSERT INTO p1000003 VALUES (1000003)`, "rows/key/1000003")
	db.expectStart(rowsOnly, "<nil>", "[]")
}
