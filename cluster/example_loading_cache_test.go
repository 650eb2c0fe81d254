package cluster_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// The loader is the only option. The cache keeps every field, remembers a missing row, and allows Change.
func ExampleNewLoadingCache() {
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

	type product struct {
		Price int
		Cost  int `json:"-"`
	}
	rows := map[string]product{} // the database
	products, err := cluster.NewLoadingCache(node, "products", cluster.Options[product]{
		Load: func(_ context.Context, name string) (product, error) {
			fmt.Println("query for", name)
			if p, ok := rows[name]; ok {
				return p, nil
			}
			return product{}, sql.ErrNoRows
		},
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(products.Get(ctx, "tea"))
	fmt.Println(products.Get(ctx, "tea"))

	change, err := node.BeginChange(ctx, products.ForKeys("tea"))
	if err != nil {
		log.Panic(err)
	}
	defer change.Rollback()
	commit := func(context.Context) error { // with a database, only tx.Commit
		rows["tea"] = product{Price: 12, Cost: 7}
		return nil
	}
	if err := change.Commit(ctx, commit); err != nil {
		log.Panic(err)
	}
	fmt.Println(products.Get(ctx, "tea"))
	// Output:
	// query for tea
	// {0 0} cluster: not found
	// {0 0} cluster: not found
	// query for tea
	// {12 7} <nil>
}
