//go:build unix

package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/outbox"
	"github.com/peercache/peercache/tests/tools/harness"
)

const addOutsider = `INSERT INTO peercache_outbox.followers (follower, node, caches, expires) VALUES ('f', 'n', '["rows"]', 'infinity')`

func addRecords(count int) string {
	return fmt.Sprintf(`INSERT INTO peercache_outbox.records (cache, kind, name) SELECT 'rows', 'key', generate_series(1001, 1000 + %d)`, count)
}

func (d *database) driverName() string {
	if _, ok := d.Driver().(*stdlib.Driver); ok {
		return "pgx"
	}
	return driver
}

// Only a transaction with predicate locks can abort another. The server keeps them while an older transaction runs.
func testSerializable(db *database) {
	db.migrate(rowsOnly)
	older := db.begin(`SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SELECT`)
	defer older.Rollback()
	follower, cache := db.with(db.driverName(), "default_transaction_isolation=serializable").followAsItIs(rowsOnly)
	must(db.t, cache.Set(db.t.Context(), "1", 1))
	db.run(raisePrices)
	expectRemoved(db.t, follower, cache, "1")
	if locked := db.text(`SELECT string_agg(DISTINCT relation::regclass::text, ' ') FROM pg_locks WHERE mode = 'SIReadLock'`); locked != "" {
		db.t.Errorf("the follower has taken predicate locks on %s", locked)
	}
}

// A killed replica holds back 15 s of 1,000 changes a second. Their deletion is one statement, which once took minutes.
func testHeldRecords(db *database) {
	follower, cache := db.follow(rowsOnly)
	before := follower.Stats()
	db.run(addOutsider)
	late := db.begin(`DELETE FROM products WHERE id = 1`)
	for range 3 {
		db.run(addRecords(5000))
		must(db.t, follower.Wait(db.t.Context()))
	}
	must(db.t, cache.Set(db.t.Context(), "1", 1))
	must(db.t, late.Commit())
	expectRemoved(db.t, follower, cache, "1")
	if after := follower.Stats(); after.Applied-before.Applied != 15001 {
		db.t.Errorf("got %+v after %+v", after, before)
	}
	db.awaitEvictions()
	if after := follower.Stats(); after.Clears != before.Clears {
		db.t.Errorf("got %+v after %+v", after, before)
	}
}

// This backlog never ends, because nobody can delete its records.
func testLongBacklog(db *database) {
	db.migrate(rowsOnly)
	db.run(addRecords(50001))
	holder := db.begin(`SELECT FROM peercache_outbox.records FOR KEY SHARE`)
	defer holder.Rollback()
	follower, cache := db.followAsItIs(rowsOnly)
	must(db.t, cache.Set(db.t.Context(), "1", 1))
	db.run(raisePrices)
	expectRemoved(db.t, follower, cache, "1")
}

// A view that sleeps stands for dead rows. BenchmarkOldSnapshot has real ones.
func testSlowReads(db *database) {
	const cost = 30 * time.Millisecond
	follower, _ := db.follow(rowsOnly)
	db.run(`ALTER TABLE peercache_outbox.records RENAME TO hidden; CREATE VIEW peercache_outbox.records AS
		SELECT * FROM peercache_outbox.hidden WHERE (SELECT pg_sleep(` + fmt.Sprint(cost.Seconds()) + `)::text = '')`)
	must(db.t, follower.Wait(db.t.Context()))
	begun := time.Now()
	for range 2 {
		must(db.t, follower.Wait(db.t.Context()))
	}
	if took := time.Since(begun); took < 10*cost {
		db.t.Errorf("two reads of %v followed each other within %v", cost, took)
	}
}

// explained returns another pool, and the plans that its statements with a certain word have run.
func (d *database) explained(word string) (_ *database, plans func() []string) {
	connector, err := pq.NewConnector(d.Address + ` options='-c session_preload_libraries=auto_explain -c auto_explain.log_min_duration=0
		-c auto_explain.log_nested_statements=on -c auto_explain.log_analyze=on -c auto_explain.log_level=notice
		-c auto_explain.log_buffers=on -c auto_explain.log_timing=off -c jit_above_cost=100'`)
	must(d.t, err)
	var mu sync.Mutex // guards list
	var list []string
	db := sql.OpenDB(pq.ConnectorWithNoticeHandler(connector, func(notice *pq.Error) {
		mu.Lock()
		defer mu.Unlock()
		if strings.Contains(notice.Message, word) {
			list = append(list, notice.Message)
		}
	}))
	d.t.Cleanup(func() { _ = db.Close() })
	return &database{db, d.t, d.Server}, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(list)
	}
}

// A connection keeps the plans of its first update. They must have no large hash table, and no JIT.
func TestPlansDoNotGrow(t *testing.T) {
	db := startDatabase(t)
	db.run(`INSERT INTO products SELECT generate_series(1, 20000)`)
	db.migrate(rowsOnly)
	writer, plans := db.explained("old_rows")
	writer.run(`UPDATE products SET price = 0; UPDATE products SET price = 1 WHERE id = 1`)
	if plan := plans()[1]; regexp.MustCompile(`HashAggregate +\(cost=\S+ rows=\d{4}|JIT`).MatchString(plan) {
		t.Errorf("the plan for one row is\n%s", plan)
	}
}

// The check of the tables handles each partition a few times, and not once for each other partition.
func TestCheckOfPartitionsIsLinear(t *testing.T) {
	const partitions = 200
	db := startDatabase(t)
	db.addPartitions(partitions)
	db.migrate(ordersConfig)
	own, plans := db.explained("pg_inherits")
	own.followAsItIs(ordersConfig)
	plan := plans()[0]
	var work, loops float64
	for _, match := range regexp.MustCompile(`rows=([\d.]+) loops=(\d+)|Rows Removed by [^:]+: (\d+)`).FindAllStringSubmatch(plan, -1) {
		if match[2] != "" {
			loops, _ = strconv.ParseFloat(match[2], 64)
		}
		rows, _ := strconv.ParseFloat(match[1]+match[3], 64)
		work += rows * loops
	}
	if work < 4*partitions || work > 50*partitions || strings.Contains(plan, "JIT") {
		t.Errorf("the check has handled %v rows for %d partitions:\n%s", work, partitions, plan)
	}
}

func (d *database) addPartitions(count int) {
	d.run(fmt.Sprintf(`CREATE TABLE orders (id int) PARTITION BY LIST (id); DO $$ BEGIN FOR n IN 1..%d LOOP
		EXECUTE format('CREATE TABLE orders_%%s PARTITION OF orders FOR VALUES IN (%%s)', n, n); END LOOP; END $$`, count))
}

func TestLoneStartKeepsTheCluster(t *testing.T) {
	db := startDatabase(t)
	db.migrate(shopConfig)
	db.run(fillShop)
	a := startReplica(t, db.Address, nil)
	db.awaitCurrent(a)
	before := a.call(request{Wait: true, Read: idCount})
	b := startReplica(t, db.Address, a.addresses, a)
	b.call(request{Block: addressesOf()})
	awaitCluster(t, a, b)
	for _, r := range []*replica{b, a} {
		r.call(request{Wait: true})
	}
	if after, lone := a.call(request{}), b.call(request{}); after.Stats.Clears != before.Stats.Clears || lone.Stats.Clears != 0 {
		t.Errorf("got %+v after %+v, and %+v from the lone one", after.Stats, before.Stats, lone.Stats)
	}
	db.changeInAllWays(a, b)
}

// followWith starts followers of the shop that share a pool. Three nodes run them all, which the database cannot tell.
func (d *database) followWith(count int) {
	d.SetMaxIdleConns(count)
	d.migrate(shopConfig)
	nodes := clustertest.Start(d.t, 3)
	rows := harness.OpenEach(d.t, nodes, "rows", cluster.Options[int]{})
	lists := harness.OpenEach(d.t, nodes, "lists", cluster.Options[int]{})
	for i := range count {
		n := 1 + i%2
		if i == 0 { // the one at work cannot ask a follower on its own node
			n = 0
		}
		follower, err := outbox.Follow(d.t.Context(), nodes[n], d.DB, shopConfig, rows[n], lists[n])
		must(d.t, err)
		d.t.Cleanup(func() { must(d.t, follower.Close(context.Background())) })
	}
}

// Beside an old snapshot, a scan reads each row that was updated or deleted since. So the server's work is the product of
// the updates and the scans, which a busy machine only makes fewer. BenchmarkOldSnapshot measures its time.
func TestManyReplicasDoLittle(t *testing.T) {
	const period = 10 * time.Second // has an inspection of each follower, and two renewals of a spare one
	const counting = `json_object_agg\(cache`
	db := startDatabase(t)
	db.run(`ALTER ROLE test SET jit = off`) // it would make each poll so slow that the follower rests
	own, plans := db.explained("peercache_outbox")
	own.followWith(24)
	snapshot := db.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM products`)
	defer snapshot.Rollback()
	count := func(plans []string, pattern string) int {
		matches := regexp.MustCompile(pattern).MatchString
		return len(slices.DeleteFunc(slices.Clone(plans), func(plan string) bool { return !matches(plan) }))
	}
	limits := map[string]float64{ // for a second
		`(Insert|Update) on followers`: 8.5,
		`Seq Scan on followers`:        10,
		`followed, LATERAL`:            13,
		counting:                       1,
		`pg_inherits`:                  3,
	}
	before, begun := len(plans()), time.Now()
	time.Sleep(period)
	measured, seconds := plans()[before:], time.Since(begun).Seconds()
	for pattern, limit := range limits {
		rate := float64(count(measured, pattern)) / seconds
		t.Logf("%.1f statements a second match %q", rate, pattern)
		if rate > limit {
			t.Errorf("want at most %v", limit)
		}
		sample := measured
		if pattern == counting { // on a busy machine, its rest is longer than the period
			sample = plans()
		}
		if count(sample, pattern) == 0 {
			t.Error("want some")
		}
	}
}
