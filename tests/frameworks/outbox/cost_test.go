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

// BenchmarkOldSnapshot measures the server's CPU time for 24 followers, while a row changes each second. Then it adds
// what an hour leaves behind beside a snapshot: the old versions of the registrations, and dead records. It needs Linux.
func BenchmarkOldSnapshot(b *testing.B) {
	db := startDatabase(b)
	db.run(fillShop)
	db.followWith(24)
	snapshot := db.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM products`)
	defer snapshot.Rollback()
	updates := func() int {
		count, err := strconv.Atoi(db.text(`SELECT n_tup_upd FROM pg_stat_user_tables WHERE relname = 'followers'`))
		must(b, err)
		return count
	}
	measure := func(what string) (updatesPerSecond float64) {
		time.Sleep(11 * time.Second) // lets the followers adapt
		before, updatesBefore, begun := db.cpuTimes(), updates(), time.Now()
		for range 30 {
			db.run(raisePrices + ` WHERE id = 0`)
			time.Sleep(time.Second)
		}
		var used time.Duration
		for pid, total := range db.cpuTimes() {
			used += total - before[pid]
		}
		seconds := time.Since(begun).Seconds()
		updatesPerSecond = float64(updates()-updatesBefore) / seconds
		b.Logf("%s: %.0f ms and %.0f updates a second", what, used.Seconds()*1000/seconds, updatesPerSecond)
		return updatesPerSecond
	}
	rate := measure("a new snapshot")
	for range int(rate * 3600 / 24 / 20) {
		db.run(`LOCK peercache_outbox.followers IN EXCLUSIVE MODE;` + strings.Repeat(`UPDATE peercache_outbox.followers SET node = node;`, 20))
	}
	for _, dead := range []int{7200, 100_000} {
		db.run(addSingleRecords(dead) + `; DELETE FROM peercache_outbox.records WHERE kind = 'key'`)
		measure(fmt.Sprint("an hour later, with ", dead, " more dead records"))
	}
}

// addSingleRecords lets the triggers record some statements of one row each.
func addSingleRecords(count int) string {
	return fmt.Sprintf(`DO $$ DECLARE top int := (SELECT max(id) FROM products); BEGIN
		FOR n IN 1..%d LOOP INSERT INTO products VALUES (top + n); END LOOP; END $$`, count)
}

// BenchmarkHeldBacklog measures a poll while a missing replica holds back the records of 50,000 statements, and their deletion.
func BenchmarkHeldBacklog(b *testing.B) {
	db := startDatabase(b)
	db.run(fillShop)
	db.migrate(shopConfig)
	db.measureHeldBacklog(startReplica(b, db.Address, nil))
}

func (d *database) measureHeldBacklog(r *replica) {
	d.run(addOutsider)
	d.run(addSingleRecords(49_990))
	measure := func(what string, times int, f func()) {
		before, begun := d.cpuTimes(), time.Now()
		for range times {
			f()
		}
		var used time.Duration
		for pid, total := range d.cpuTimes() {
			used += total - before[pid]
		}
		d.t.Logf("%s: %v, and %v of the server", what, time.Since(begun)/time.Duration(times), used/time.Duration(times))
	}
	wait := func() {
		if failure := r.call(request{Wait: true}).Error; failure != "" {
			d.t.Error(failure)
		}
	}
	measure("the first Wait", 1, wait)
	measure("each later one", 5, wait)
	measure("the deletion", 1, func() {
		d.run(`DELETE FROM peercache_outbox.followers WHERE follower = 'f'`)
		wait()
	})
	if left := d.text(`SELECT count(*) FROM peercache_outbox.records`); left != "0" {
		d.t.Errorf("%s records are left", left)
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
