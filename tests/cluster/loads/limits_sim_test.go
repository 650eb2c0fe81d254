//go:build long

package loads

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func after(d time.Duration) time.Time { return time.Now().Add(d) }

// A stall fills the places of the outer loaders, whose own reads must still find places.
func TestSimNestedLoadersRecoverFromAStall(t *testing.T) {
	for name, c := range map[string]struct{ caches, depths int }{
		"a user, a team and its owner": {2, 3},
		"ten levels of one cache":      {1, 10},
	} {
		t.Run(name, func(t *testing.T) {
			eachKind(t, 1, func(db *source, k kind) {
				users := db.open(db.Cluster(1)[0].Node, k, c.caches, c.depths)
				db.stall(3 * time.Second)
				healthy := after(5 * time.Second)
				db.repeat(500, healthy.Add(time.Second/4), func(i int) { db.read(users, fmt.Sprint("0/", i), time.Second, healthy) })
				db.callers.Wait()
			})
		})
	}
}

// A slow query whose key changes all the time leaves connections for other keys, and is cached once the changes end.
func TestSimSlowKeyChangesOften(t *testing.T) {
	for _, removes := range []string{"key", "tag", "all"} {
		t.Run(removes, func(t *testing.T) {
			eachKind(t, 1, func(db *source, k kind) {
				nodes := db.Cluster(3)
				db.Settled()
				healthy, calm := time.Now(), after(3*time.Second)
				cached := calm.Add(4 * slowQuery)
				end := cached.Add(slowQuery)
				patience := 4 * slowQuery
				if removes == "tag" && k != localKind { // it takes a result to show the key's tags
					patience += slowQuery
				}
				var c cache
				for _, n := range nodes {
					own := db.open(n.Node, k, 1, 1)
					db.repeat(100, end, func(int) { db.read(own, slowKey, patience, healthy) })
					db.repeat(10, end, func(i int) { db.read(own, fmt.Sprint("0/", i), slowQuery/5, healthy) })
					c = own
				}
				remove := c.Delete
				switch removes {
				case "tag":
					remove = c.InvalidateTags
				case "all":
					remove = func(ctx context.Context, _ ...string) error { return c.Clear(ctx) }
				}
				db.repeat(20, calm, func(int) { db.change(slowKey, remove) })
				time.Sleep(time.Until(cached))
				before := db.countSlowQueries()
				db.callers.Wait()
				if late := db.countSlowQueries() - before; late > 0 {
					db.Errorf("the key was queried %d times long after its last change", late)
				}
			})
		})
	}
}

// wantError checks that a read of the slow key returns an error with that text in time.
func (db *source) wantError(c cache, text string, within time.Duration) {
	begun := time.Now()
	_, err := c.Get(context.Background(), slowKey)
	if waited := time.Since(begun); !strings.Contains(fmt.Sprint(err), text) || waited > within {
		db.report("after %v, a read has returned %v", waited, err)
	}
}

// A query that fails slowly reports that to each reader, also while its key changes all the time.
func TestSimFailingKeyChangesOften(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		nodes := db.Cluster(8)
		db.Settled()
		end := after(10 * slowQuery)
		failSlowly := func(context.Context, string) (int, error) {
			time.Sleep(slowQuery)
			return 0, errors.New("statement timeout")
		}
		var c cache
		for _, n := range nodes {
			own := db.openOne(n.Node, k, "rows", failSlowly)
			db.repeat(20, end, func(int) { db.wantError(own, "statement timeout", 4*slowQuery) })
			c = own
		}
		db.repeat(6, end, func(int) { db.change(slowKey, c.Delete) })
		db.callers.Wait()
	})
}

// After the change of any tag, the readers of a shared cache cannot all share a failure or a miss. Each still gets one in time.
func TestSimNoValueWhileOtherTagsChange(t *testing.T) {
	for _, result := range []error{errors.New("statement timeout"), cluster.ErrNotFound} {
		eachKind(t, 1, func(db *source, k kind) {
			nodes := db.Cluster(3)
			db.Settled()
			const timeout = 2 * time.Second
			end := after(10 * timeout)
			load := func(ctx context.Context, _ string) (int, error) {
				<-ctx.Done()
				return 0, result
			}
			var c cache
			for _, n := range nodes {
				own := db.openWith(n.Node, k, "rows", cluster.Options[int]{Load: load, LoadTimeout: timeout})
				db.repeat(10, end, func(int) { db.wantError(own, result.Error(), 3*timeout+time.Second) })
				c = own
			}
			db.repeat(10, end, func(int) { db.change("other", c.InvalidateTags) })
			db.callers.Wait()
		})
	}
}

func TestSimGetManyWithOnlyLoad(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		c := db.open(db.Cluster(1)[0].Node, k, 1, 1)
		db.stall(time.Second)
		for call := range 40 {
			keys := make([]string, 70)
			for i := range keys {
				keys[i] = fmt.Sprint("0/", call, "-", i)
			}
			db.callers.Go(func() {
				if rows, err := c.GetMany(context.Background(), keys); len(rows) != len(keys) {
					db.report("got %d rows: %v", len(rows), err)
				}
			})
		}
		time.Sleep(time.Second / 2)
		db.read(c, "0/single", 2*time.Second, time.Now()) // waits with them, and is not refused
		db.callers.Wait()
	})
}

// Replicas read and change random keys through nested caches that are too small, while the source stalls at random.
func TestSimLimitedSource(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) { eachKind(t, seed, readDuringStalls) })
}

func readDuringStalls(db *source, k kind) {
	r := rand.New(rand.NewPCG(db.Seed, 0))
	db.Full = true
	nodes := db.Cluster(3)
	db.Settled()
	const stalls, longestStall, longestPause = 2, 2 * time.Second, time.Second
	healthy := after(stalls*(longestStall+longestPause) + time.Second)
	end := healthy.Add(time.Second)
	count, depths := 1+r.IntN(3), 1+r.IntN(4)
	anyKey := func() string {
		if rand.N(4) == 0 {
			return slowKey
		}
		return fmt.Sprint("0/", rand.N(1+rand.N(1000)))
	}
	for _, n := range nodes {
		c := db.open(n.Node, k, count, depths)
		db.repeat(100, end, func(int) { db.read(c, anyKey(), 4*slowQuery, healthy) })
		db.repeat(10, end, func(int) { db.change(anyKey(), c.Delete) })
		db.repeat(5, end, func(int) { db.change(anyKey(), c.InvalidateTags) })
		db.repeat(5, end, func(int) { _, _ = c.GetMany(context.Background(), []string{anyKey(), anyKey(), anyKey()}) })
	}
	for range stalls {
		stall := harness.Between(r, longestStall/4, longestStall)
		db.stall(stall)
		time.Sleep(stall + harness.Between(r, longestPause/10, longestPause))
	}
	db.callers.Wait()
}

// Two changes during a long query cost a query each, and not one on each replica. The replica with the first query has
// no further reader, so that none gets three leases. That would exceed maxPerKey, as in TestSimSlowKeyChangesOften.
func TestSimTwoChangesDuringAQuery(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		if k == localKind {
			return
		}
		nodes := db.Cluster(5)
		db.Settled()
		db.stall(5 * time.Second)
		var caches []cache
		for _, n := range nodes {
			caches = append(caches, db.open(n.Node, k, 1, 1))
		}
		read := func(c cache) { db.read(c, slowKey, 8*time.Second, time.Now()) }
		db.callers.Go(func() { read(caches[0]) })
		harness.Eventually(db.T, "the first query", func() bool { return db.countSlowQueries() == 1 })
		for _, c := range caches[1:] {
			db.repeat(10, after(3*time.Second), func(int) { read(c) })
		}
		for range 2 {
			time.Sleep(time.Second)
			db.change(slowKey, caches[4].Delete)
		}
		db.callers.Wait()
		if queries := db.countSlowQueries(); queries != 3 {
			db.Errorf("%d queries", queries)
		}
	})
}
