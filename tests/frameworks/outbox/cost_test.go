//go:build unix

package outbox_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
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

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}
