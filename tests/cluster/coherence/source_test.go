//go:build long

package coherence

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// source is a database. A row is the number of its changes plus one, and is absent if that is a multiple of 4.
type source struct {
	byKey   sync.Map             // see queriesOf
	delay   func() time.Duration // before and after a query reads; nil: none
	lag     time.Duration        // of the standby, which loaders read unless ChangedLately holds
	onQuery func(keys []string)  // may be nil

	mu      sync.Mutex             // guards changes
	changes map[string][]time.Time // when they were committed

	queries, atPrimary atomic.Int64
}

// absent stands for a miss. An Update of a key without a value stores it.
const absent = -1

func (db *source) row(key string) int { return db.rowBefore(key, 0) }

// rowBefore returns a row as it was that long ago.
func (db *source) rowBefore(key string, lag time.Duration) int {
	db.mu.Lock()
	defer db.mu.Unlock()
	changes := db.changes[key]
	for len(changes) > 0 && time.Since(changes[len(changes)-1]) < lag {
		changes = changes[:len(changes)-1]
	}
	return len(changes) + 1
}

func (db *source) change(keys ...string) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.changes == nil {
		db.changes = make(map[string][]time.Time)
	}
	for _, key := range keys {
		db.changes[key] = append(db.changes[key], time.Now())
	}
}

func (db *source) queriesOf(key string) *atomic.Int64 {
	count, _ := db.byKey.LoadOrStore(key, new(atomic.Int64))
	return count.(*atomic.Int64)
}

func (db *source) loadMany(ctx context.Context, keys []string) (map[string]int, error) {
	db.queries.Add(1)
	for _, key := range keys {
		db.queriesOf(key).Add(1)
	}
	if db.onQuery != nil {
		db.onQuery(keys)
	}
	lag := db.lag
	if cluster.ChangedLately(ctx) {
		db.atPrimary.Add(1)
		lag = 0
	}
	if db.delay != nil {
		time.Sleep(db.delay())
		defer time.Sleep(db.delay())
	}
	rows := make(map[string]int)
	for _, key := range keys {
		if row := db.rowBefore(key, lag); row%4 != 0 {
			rows[key] = row
		}
	}
	return rows, nil
}

func (db *source) load(ctx context.Context, key string) (int, error) {
	rows, _ := db.loadMany(ctx, []string{key})
	if row, ok := rows[key]; ok {
		return row, nil
	}
	return 0, cluster.ErrNotFound
}

// isBehind reports whether a read has returned something older than the row that was there when it began.
func (db *source) isBehind(key string, before, got int) bool {
	if got != absent {
		return got < before
	}
	nextAbsence := (before + 3) / 4 * 4
	return nextAbsence > db.row(key)
}

func (db *source) options(timeout time.Duration) cluster.Options[int] {
	return cluster.Options[int]{LoadMany: db.loadMany, NegativeTTL: time.Hour, ChangeTimeout: timeout, SourceLag: db.lag}
}

// listOptions are those of a cache whose writers cannot name the keys. Two keys share each tag.
func (db *source) listOptions(timeout time.Duration) cluster.Options[int] {
	o := db.options(timeout)
	o.Tags = func(key string, _ int) []string { return []string{tagOf(key)} }
	return o
}

// keyTagOptions give the same tags as listOptions, and say that they follow from the key.
func (db *source) keyTagOptions(timeout time.Duration) cluster.Options[int] {
	o := db.options(timeout)
	o.KeyTags = func(key string) []string { return []string{tagOf(key)} }
	return o
}

func tagOf(key string) string { return fmt.Sprint("tag", key[len(key)-1]%3) }

// watcher follows a key as the guide says: with Watch, and a Get after each ErrNotFound.
type watcher struct {
	row  atomic.Int64  // the last that it has got
	busy time.Duration // how long it needs for each
}

func (w *watcher) follow(ctx context.Context, c *cluster.Cache[int], key string) {
	for item, err := range c.Watch(ctx, key) {
		row := item.Value
		for ; err != nil; time.Sleep(time.Millisecond) {
			if ctx.Err() != nil || errors.Is(err, cluster.ErrClosed) {
				return
			}
			row, err = orAbsent(c.Get(ctx, key))
		}
		w.row.Store(int64(row))
		time.Sleep(w.busy)
	}
}

func (w *watcher) isBehind(db *source, key string) bool {
	return db.isBehind(key, db.row(key), int(w.row.Load()))
}

// ways has all ways to read a key through a loader. Update and Edit store what they have got.
var ways = []struct {
	name   string
	writes bool
	read   func(ctx context.Context, c *cluster.Cache[int], db *source, key string) (int, error)
}{
	{"Get", false, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
		return orAbsent(c.Get(ctx, key))
	}},
	{"GetOrLoad", false, func(ctx context.Context, c *cluster.Cache[int], db *source, key string) (int, error) {
		return orAbsent(c.GetOrLoad(ctx, key, func(ctx context.Context) (int, error) { return db.load(ctx, key) }))
	}},
	{"GetMany", false, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
		rows, err := c.GetMany(ctx, []string{"key0", key, "key1"})
		if row, ok := rows[key]; ok || err != nil {
			return row, err
		}
		return absent, nil
	}},
	{"SetIf", false, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
		item, err := c.Read(ctx, key)
		row, err := orAbsent(item.Value, err)
		if err == nil {
			_ = c.SetIf(ctx, key, row, item.Version) // later reads show whether it has stored an old row
		}
		return row, err
	}},
	{"Update", true, updateRow},
	{"Edit", true, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (row int, err error) {
		err = c.Edit(ctx, key, func(e *cluster.Entry[int]) (bool, error) {
			if !e.Found {
				e.Found, e.Value = true, absent
			}
			row = e.Value
			return true, nil
		})
		return row, err
	}},
}

func updateRow(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
	return c.Update(ctx, key, func(row int, found bool) (int, error) {
		if !found {
			return absent, nil
		}
		return row, nil
	})
}

func orAbsent(row int, err error) (int, error) {
	if errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable) {
		return absent, nil
	}
	return row, err
}

var errConnection = errors.New("the connection to the database has broken")

type (
	localCache   = local.Cache[string, int]
	localOptions = local.Options[string, int]
)

func openLocal[K comparable, V any](t testing.TB, n *cluster.Node, name string, o local.Options[K, V]) *local.Cache[K, V] {
	t.Helper()
	c, err := local.New(n, name, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
