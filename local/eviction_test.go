package local_test

import (
	"context"
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// The crawler reads five new rows for each popular read, and has filled the cache before the first one.
func TestCrawlerEvictsNoPopularValues(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		const size, popular, reads = 100, 50, 2000
		c := open(t, n, options{Load: db.load, Size: size})
		r := rand.New(rand.NewPCG(1, 2))
		queries := 0
		for i := range size + reads {
			for j := range 5 {
				db.reloaded(t, c, popular+5*i+j)
			}
			if i >= size {
				queries += len(db.reloaded(t, c, r.IntN(popular)))
			}
		}
		if queries > reads/8 {
			t.Errorf("%d of %d popular reads have queried", queries, reads)
		}
	})
}

func TestEndedValuesAreReleased(t *testing.T) {
	type row [64]byte
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, local.Options[int, *row]{
			Load:    func(context.Context, int) (*row, error) { return new(row), nil },
			Weigher: func(*row) int64 { return 64 },
			TTL:     4 * time.Minute,
			Clone:   local.Share[*row],
		})
		rows, _ := c.GetMany(t.Context(), numbers(300))
		deleted := weak.Make(rows[0])
		clear(rows)
		_ = c.Delete(t.Context(), numbers(200)...)
		time.Sleep(3 * time.Minute)
		runtime.GC()
		if entries := c.Stats().Entries; entries != 100 || deleted.Value() != nil {
			t.Errorf("%d entries are left, and a deleted value is at %p", entries, deleted.Value())
		}
		time.Sleep(4 * time.Minute)
		if s := c.Stats(); s.Entries != 0 || s.Bytes != 0 || s.Evictions != 0 {
			t.Errorf("after TTL there are %d entries, %d bytes and %d evictions", s.Entries, s.Bytes, s.Evictions)
		}
	})
}

func TestClearedValuesLeaveTheFigures(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load})
		commit := func(context.Context) error { return nil }
		for name, clearAll := range map[string]func() error{
			"Clear":  func() error { return c.Clear(t.Context()) },
			"ForAll": func() error { return n.Change(t.Context(), commit, c.ForAll()) },
		} {
			db.reloaded(t, c, numbers(300)...)
			if err := clearAll(); err != nil {
				t.Fatal(err)
			}
			db.reloaded(t, c, 1, 2)
			time.Sleep(6 * time.Second)
			if entries := c.Stats().Entries; entries != 2 {
				t.Errorf("6 s after %s, %d entries are counted, want the 2 that were loaded since", name, entries)
			}
		}
	})
}

func TestDroppedCacheIsCollected(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		kept, c := open(t, n, options{Load: db.load}), open(t, n, options{Load: db.load})
		db.reloaded(t, kept, 1)
		db.reloaded(t, c, 1, 2)
		time.Sleep(15 * time.Second)
		synctest.Wait() // a step of the sweep is due now, and holds the cache
		dropped := weak.Make(c)
		runtime.GC()
		time.Sleep(15 * time.Second)
		if entries := kept.Stats().Entries; dropped.Value() != nil || entries != 1 {
			t.Errorf("the cache is at %p, and %d entries are counted", dropped.Value(), entries)
		}
	})
}
