package cluster_test

import (
	"context"
	"fmt"
	"log"
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A key begins with its tenant. So the cache remembers a missing row while other tenants change.
func ExampleOptions_keyTags() {
	ctx := context.Background()
	var queries atomic.Int64
	settings, end := openLoading("settings", cluster.Options[string]{
		NegativeTTL: time.Hour,
		KeyTags: func(key string) []string {
			tenant, _, _ := strings.Cut(key, "/")
			return []string{tenant}
		},
		Load: func(context.Context, string) (string, error) {
			queries.Add(1)
			return "", cluster.ErrNotFound
		},
	})
	defer end()

	for _, tenant := range []string{"acme", "globex", "acme"} {
		if err := settings.InvalidateTags(ctx, tenant); err != nil {
			log.Panic(err)
		}
		_, err := settings.Get(ctx, "acme/theme")
		fmt.Println(tenant, cluster.IsMiss(err), queries.Load())
	}
	// Output:
	// acme true 1
	// globex true 1
	// acme true 2
}

// The loader reads the standby, except for what has changed within SourceLag, and for that time after the node's start.
func ExampleChangedLately() {
	ctx := context.Background()
	prices, end := openLoading("prices", cluster.Options[string]{
		SourceLag: time.Minute,
		Load: func(ctx context.Context, key string) (string, error) {
			if cluster.ChangedLately(ctx) {
				return key + " from the primary", nil
			}
			return key + " from the standby", nil
		},
	})
	defer end()

	commit := func(context.Context) error { return nil } // with a database, tx.Commit
	if err := prices.Change(ctx, commit, "tea"); err != nil {
		log.Panic(err)
	}
	fmt.Println(prices.Get(ctx, "tea"))
	// Output:
	// tea from the primary <nil>
}
