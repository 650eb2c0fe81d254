package cluster_test

import (
	"context"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
)

// From the moment of the commit, no read returns the old price. That holds before Change has returned, and
// also if it never does. With a real database, run the statements in a transaction first, and call only its Commit
// inside: a statement that waits for a lock may take effect after ChangeTimeout.
func ExampleCache_Change() {
	ctx := context.Background()
	var database atomic.Int64
	database.Store(10)
	prices, end := open("prices", cluster.Options[int64]{
		ChangeTimeout: 5 * time.Second,
		Load:          func(context.Context, string) (int64, error) { return database.Load(), nil },
	})
	defer end()

	fmt.Println(prices.Get(ctx, "tea"))
	err := prices.Change(ctx, func(ctx context.Context) error {
		fmt.Println(prices.Get(ctx, "tea"))
		database.Store(12) // the commit
		fmt.Println(prices.Get(ctx, "tea"))
		return nil
	}, "tea")
	if err != nil {
		log.Panic(err)
	}
	// Output:
	// 10 <nil>
	// 10 <nil>
	// 12 <nil>
}
