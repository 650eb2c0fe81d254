package storefront

import (
	"errors"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cluster"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A cache that forgot to invalidate would look fast, and one that forgot to store would look slow.
func TestEachCacheSavesQueriesAndShowsAChange(t *testing.T) {
	ctx := t.Context()
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip(err)
	}
	db, err := product.StartPostgres(ctx)
	if errors.Is(err, product.ErrNoPostgres) {
		t.Skip(err)
	}
	check(t, err)
	defer db.Stop()
	check(t, Fill(ctx, db.Address, 1))
	node, err := cluster.Start(ctx, cluster.Config{})
	check(t, err)
	defer node.Close()
	redis, err := product.StartRedis(ctx, 1)
	check(t, err)
	defer redis.Stop()
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{redis.Addr}, ForceSingleClient: true, PipelineMultiplex: -1})
	check(t, err)
	defer client.Close()

	for i, kind := range []string{Redis, RedisCaching, Shared, Local} {
		t.Run(kind, func(t *testing.T) {
			check(t, redis.Client.FlushAll(ctx).Err())
			r, err := Open(ctx, Config{Kind: kind, Database: db.Address, Categories: 1, Replicas: 1}, node, client)
			check(t, err)
			defer r.db.pool.Close()
			list := awaitHit(t, r)
			check(t, r.db.setPrice(ctx, r.cache, list[1].ID, int64(-1-i))) // it becomes the cheapest
			awaitHit(t, r)
		})
	}
}

// awaitHit reads the first page until the cache answers as the database does, without a query.
// One read may not do, because client-side caching learns of a change in the background.
func awaitHit(t *testing.T, r *Replica) []Product {
	t.Helper()
	want, err := r.db.list(t.Context(), page{})
	check(t, err)
	for deadline := time.Now().Add(requestTimeout); ; time.Sleep(time.Millisecond) {
		r.db.queries.Store(0)
		got, err := r.cache.list(t.Context(), page{})
		check(t, err)
		isCurrent, queries := slices.Equal(got, want), r.db.queries.Load()
		if isCurrent && queries == 0 {
			return got
		}
		if time.Now().After(deadline) {
			t.Fatalf("the page takes %d queries, and is current: %v", queries, isCurrent)
		}
	}
}
