package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

func ExampleNode_CacheNames() {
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
	fmt.Println(node.CacheNames(ctx))
	// Output: [pages] <nil>
}
