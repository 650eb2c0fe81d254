package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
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
	prices, end := openLoading("prices", cluster.Options[int64]{
		Load: func(context.Context, string) (int64, error) { return database.Load(), nil },
	})
	defer end()

	fmt.Println(prices.Get(ctx, "tea"))
	err := prices.Change(ctx, func(context.Context) error {
		// With a database, only tx.Commit stands here. A statement could wait for a lock, and outlast the marks.
		database.Store(12)
		return nil
	}, "tea")
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(prices.Get(ctx, "tea"))
	// Output:
	// 10 <nil>
	// 12 <nil>
}

// One commit changes a row, the lists of its category, and a menu. The writer need not know the keys of the lists.
func ExampleNode_Change() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	var price atomic.Int64 // the database
	price.Store(10)
	o := cluster.Options[string]{
		Load: func(context.Context, string) (string, error) { return fmt.Sprint("tea for ", price.Load()), nil },
	}
	products, productsErr := cluster.NewLoadingCache(node, "products", o)
	menus, menusErr := cluster.NewLoadingCache(node, "menus", o)
	o.Tags = func(key, _ string) []string {
		category, _, _ := strings.Cut(key, "?")
		return []string{category}
	}
	lists, listsErr := cluster.NewLoadingCache(node, "lists", o)
	if err := errors.Join(productsErr, menusErr, listsErr); err != nil {
		log.Panic(err)
	}

	fmt.Println(lists.Get(ctx, "drinks?page=1"))
	commit := func(context.Context) error {
		// With a database, only tx.Commit stands here. A statement could wait for a lock, and outlast the marks.
		price.Store(12)
		return nil
	}
	if err := node.Change(ctx, commit, products.ForKeys("tea"), lists.ForTags("drinks"), menus.ForAll()); err != nil {
		log.Panic(err)
	}
	fmt.Println(lists.Get(ctx, "drinks?page=1"))
	// Output:
	// tea for 10 <nil>
	// tea for 12 <nil>
}

// The writer waits for the other replicas before it locks the row, so a slow replica does not keep the row locked.
func ExampleNode_BeginChange() {
	node, err := cluster.Start(context.Background(), cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	var price atomic.Int64 // the database
	price.Store(10)
	prices, err := cluster.NewLoadingCache(node, "prices", cluster.Options[int64]{
		Load: func(context.Context, string) (int64, error) { return price.Load(), nil },
	})
	if err != nil {
		log.Panic(err)
	}

	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Second) // longer than a failover, and shorter than ChangeTimeout
	defer cancel()
	change, err := node.BeginChange(ctx, prices.ForKeys("tea"))
	if err != nil {
		log.Panic(err)
	}
	defer change.Rollback()
	// Begin the transaction here, defer its rollback, and run its statements.
	fmt.Println(prices.Get(ctx, "tea"))
	err = change.Commit(ctx, func(context.Context) error {
		price.Store(12) // tx.Commit
		return nil
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(prices.Get(ctx, "tea"))
	// Output:
	// 10 <nil>
	// 12 <nil>
}
