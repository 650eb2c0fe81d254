//go:build unix

package outbox_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// These benchmarks make the figures of docs/outbox.md. They have fixed sizes, so they ignore b.N.

// BenchmarkDelay measures from the start of an UPDATE until a replica that is not at work returns the new row and list.
func BenchmarkDelay(b *testing.B) {
	db := startDatabase(b)
	db.migrate(shopConfig)
	db.run(fillShop)
	first := startReplica(b, db.Address, nil)
	startReplica(b, db.Address, nil, first)
	reader := startReplica(b, db.Address, nil, first)
	for _, wait := range []bool{false, true} {
		var delays []time.Duration
		for range 200 {
			time.Sleep(rand.N(100 * time.Millisecond)) // anywhere between two polls
			begun := time.Now()
			db.run(raisePrices + ` WHERE id = 0`)
			for want := db.content(1); reader.call(request{Wait: wait, Read: 1}).Content != want; {
				time.Sleep(time.Millisecond)
			}
			delays = append(delays, time.Since(begun))
		}
		b.Logf("with Wait %v: median %v, longest %v", wait, median(delays), slices.Max(delays))
	}
}

// BenchmarkTrigger updates two equal tables in turns, of which one has a rule for its key. No follower runs.
func BenchmarkTrigger(b *testing.B) {
	db := startDatabase(b)
	db.run(`DROP TABLE products`)
	tables := []string{"plain", "products"}
	for _, table := range tables {
		db.run(fmt.Sprintf(`CREATE TABLE %[1]s (id int PRIMARY KEY, price int); INSERT INTO %[1]s SELECT generate_series(1, 100000), 1`, table))
	}
	db.migrate(rowsOnly)
	for _, size := range []struct{ rows, statements int }{{1, 2000}, {1000, 20}, {20000, 5}} {
		var times [2][]time.Duration
		for range 5 {
			db.run(`TRUNCATE peercache_outbox.records`)
			db.run(`VACUUM ANALYZE plain, products`)
			for i, table := range tables {
				begun := time.Now()
				for n := range size.statements {
					db.run(fmt.Sprintf(`UPDATE %s SET price = price + 1 WHERE id BETWEEN %d AND %d`, table, n*size.rows+1, (n+1)*size.rows))
				}
				times[i] = append(times[i], time.Since(begun)/time.Duration(size.statements))
			}
		}
		without, with := median(times[0]), median(times[1])
		b.Logf("%d rows: %v without and %v with the trigger, %.1f times", size.rows, without, with, with.Seconds()/without.Seconds())
	}
}

// BenchmarkOldSnapshot measures the server's CPU time for three followers beside 100,000 dead records. It needs Linux.
func BenchmarkOldSnapshot(b *testing.B) {
	db := startDatabase(b)
	db.migrate(shopConfig)
	first := startReplica(b, db.Address, nil)
	startReplica(b, db.Address, nil, first)
	startReplica(b, db.Address, nil, first)
	snapshot := db.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM products`)
	defer snapshot.Rollback()
	for _, dead := range []int{0, 100_000} {
		db.run(addRecords(dead) + `; DELETE FROM peercache_outbox.records WHERE kind = 'key'`)
		for range 2 { // the first period lets the followers adapt
			before := db.cpuTimes()
			time.Sleep(10 * time.Second)
			var used time.Duration
			for pid, total := range db.cpuTimes() {
				used += total - before[pid]
			}
			b.Logf("%d dead records: %v a second", dead, used/10)
		}
	}
}

func (d *database) cpuTimes() map[string]time.Duration {
	times := make(map[string]time.Duration)
	for pid := range strings.FieldsSeq(d.text(`SELECT string_agg(pid::text, ' ') FROM pg_stat_activity WHERE backend_type = 'client backend'`)) {
		text, _ := os.ReadFile("/proc/" + pid + "/schedstat") // the process may have ended
		first, _, _ := strings.Cut(string(text), " ")
		nanoseconds, _ := strconv.Atoi(first)
		times[pid] = time.Duration(nanoseconds)
	}
	return times
}

// BenchmarkLargeSizes measures the follower's statements and the trigger far above their usual sizes, with both drivers.
func BenchmarkLargeSizes(b *testing.B) {
	for _, name := range []string{driver, "pgx"} {
		db := startDatabase(b).with(name, "")
		measure := func(what string, f func()) {
			begun := time.Now()
			f()
			fmt.Printf("%s, %s: %v\n", name, what, time.Since(begun).Round(100*time.Microsecond)) // Logf would be cut off
		}
		db.run(`INSERT INTO products SELECT generate_series(1, 1000000)`)
		follower, _ := db.follow(rowsOnly)
		for _, count := range []int{1000, 9000, 50_000} {
			db.run(addRecords(count))
			measure(fmt.Sprint("Wait for ", count, " records"), func() { must(b, follower.Wait(b.Context())) })
		}
		must(b, follower.Close(b.Context()))

		writer := db.with(name, "")
		writer.SetMaxOpenConns(1)
		writer.run(`UPDATE products SET price = 1`)
		measure("100 updates of one row after one of a million", func() {
			for id := range 100 {
				writer.run(`UPDATE products SET price = 2 WHERE id = $1`, id)
			}
		})

		db.run(addRecords(2_000_000))
		measure("Follow after 2 million records", func() { follower, _ = db.followAsItIs(rowsOnly) })
		measure("the rest of that backlog", func() {
			await(b, "it is gone", func() bool { return follower.Stats().OldestRecord == 0 })
		})
		must(b, follower.Close(b.Context()))

		db.addPartitions(1000)
		measure("the migration of 1,000 partitions", func() { db.migrate(ordersConfig) })
		measure("the same again", func() { db.migrate(ordersConfig) })
		measure("Follow, which checks them twice", func() { follower, _ = db.followAsItIs(ordersConfig) })
		must(b, follower.Close(b.Context()))
	}
}

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}
