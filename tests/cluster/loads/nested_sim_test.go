//go:build long

package loads

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// wantSelfWait checks that a read fails at once, and says what to do.
func (db *source) wantSelfWait(c cache, keys ...string) {
	begun := time.Now()
	_, err := c.GetMany(context.Background(), keys)
	if waited := time.Since(begun); !strings.Contains(fmt.Sprint(err), "query the source") || waited > time.Second {
		db.Errorf("after %v, the read of %.8s has returned %v", waited, keys, err)
	}
}

// openTree opens a cache whose LoadMany reads the parent of each row through that cache. The parent of "ab" is "a".
func (db *source) openTree(n *cluster.Node, k kind) (c cache) {
	c = db.openWith(n, k, "tree", cluster.Options[int]{LoadMany: func(ctx context.Context, keys []string) (map[string]int, error) {
		rows := make(map[string]int)
		var parents []string
		for _, key := range keys {
			rows[key] = 1
			if len(key) > 1 {
				parents = append(parents, key[:len(key)-1])
			}
		}
		if len(parents) == 1 {
			_, err := c.Get(ctx, parents[0])
			return rows, err
		}
		_, err := c.GetMany(ctx, parents)
		return rows, err
	}})
	return c
}

func TestSimLoaderReadsItsOwnBatch(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		n := db.Cluster(2)[0].Node
		db.Settled()
		c := db.openTree(n, k)
		db.wantSelfWait(c, "a1", "a")
		db.wantSelfWait(c, "b1", "b2", "b")
		db.wantSelfWait(c, "c11", "c")
		if rows, err := c.GetMany(context.Background(), []string{"a11", "a21", "b11"}); len(rows) != 3 {
			db.Errorf("without an ancestor in the batch, got %v, %v", rows, err)
		}
		if k == sharedKind {
			return
		}
		err := n.Change(context.Background(), func(context.Context) error {
			db.wantSelfWait(c, "d1", "d")
			return nil
		}, c.ForKeys("d1", "d"))
		if err != nil {
			db.Errorf("%v", err)
		}
	})
}

func TestSimLoadersReadEachOther(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		n := db.Cluster(1)[0].Node
		var users cache
		teams := db.openOne(n, localKind, "teams", func(ctx context.Context, key string) (int, error) { return users.Get(ctx, key) })
		users = db.openOne(n, k, "users", teams.Get)
		db.wantSelfWait(users, "a")
		db.wantSelfWait(teams, "b")
		db.wantSelfWait(teams, strings.Repeat("long", 2000))
	})
}

// Without LoadMany, each key of a call has its own query.
func TestSimLoaderReadsAnotherKeyOfItsCall(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		var c cache
		c = db.openOne(db.Cluster(1)[0].Node, k, "tree", func(ctx context.Context, key string) (int, error) {
			if key == "child" {
				return c.Get(ctx, slowKey)
			}
			return db.query(ctx, key)
		})
		if rows, err := c.GetMany(context.Background(), []string{"child", slowKey}); len(rows) != 2 {
			db.Errorf("got %v, %v", rows, err)
		}
	})
}

// A loader does not wait for a refresh that its hit has started, so that refresh may wait for the loader.
func TestSimRefreshReadsTheLoaderThatStartedIt(t *testing.T) {
	eachKind(t, 1, func(db *source, k kind) {
		var c cache
		var runs atomic.Int64
		load := func(ctx context.Context, key string) (int, error) {
			if key == slowKey {
				_, _ = c.Get(ctx, "old")
				time.Sleep(slowQuery)
				return 7, nil
			}
			if runs.Add(1) == 1 {
				return 0, nil
			}
			return c.Get(ctx, slowKey)
		}
		c = db.openWith(db.Cluster(1)[0].Node, k, "rows", cluster.Options[int]{Load: load, Fresh: 2 * time.Second})
		_, _ = c.Get(context.Background(), "old")
		time.Sleep(3 * time.Second)
		_, _ = c.Get(context.Background(), slowKey)
		time.Sleep(slowQuery)
		if row, err := c.Get(context.Background(), "old"); row != 7 {
			db.Errorf("got %v, %v", row, err)
		}
	})
}
