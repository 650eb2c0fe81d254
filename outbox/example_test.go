package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/outbox"
)

var config = outbox.Config{Rules: []outbox.Rule{{Table: "products", Key: "id", Cache: "prices"}}}

func ExampleFollow() {
	ctx := context.Background()
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL")) // import a driver, and run config.SQL first
	if err != nil {
		log.Fatal(err)
	}
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	prices, err := cluster.NewLoadingCache(node, "prices", cluster.Options[int]{
		Load: func(ctx context.Context, id string) (price int, err error) {
			err = db.QueryRowContext(ctx, "SELECT price FROM products WHERE id = $1", id).Scan(&price)
			return price, err
		},
	})
	if err != nil {
		log.Panic(err)
	}
	follower, err := outbox.Follow(ctx, node, db, config, prices)
	if err != nil {
		log.Panic(err)
	}

	if _, err := db.ExecContext(ctx, "UPDATE products SET price = 5 WHERE id = 1"); err != nil {
		log.Panic(err)
	}
	if err := follower.Wait(ctx); err != nil { // only to read this write at once
		log.Panic(err)
	}
	fmt.Println(prices.Get(ctx, "1"))
}

func ExampleConfig_SQL() {
	migration, err := config.SQL()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Contains(migration, `CREATE SCHEMA IF NOT EXISTS "peercache_outbox"`))
	// Output: true
}

func ExampleConfig_DropSQL() {
	migration, err := config.DropSQL()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(regexp.MustCompile(`peercache_v1_\w+`).FindString(migration)) // the function that it drops
	// Output: peercache_v1_f82b494cae308043
}

func ExampleFollower_Warnings() {
	var follower *outbox.Follower // from Follow
	for _, warning := range follower.Warnings() {
		log.Printf("the table %s has the problem %s", warning.Table, warning.Problem)
	}
}
