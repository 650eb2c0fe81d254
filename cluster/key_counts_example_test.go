package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

func ExampleNode_CountKeys() {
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
	pages, err := cluster.NewCache(node, "pages", cluster.Options[string]{})
	if err == nil {
		err = pages.Set(ctx, "home", "welcome")
	}
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(node.CountKeys(ctx, "pages", "users"))
	// Output: [{1 0 0s} {0 0 0s}] <nil>
}
