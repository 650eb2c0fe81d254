package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

func ExampleIfPresent() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{Bind: "127.0.0.1:0", Peer: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	carts, err := cluster.NewCache(node, "carts", cluster.Options[string]{})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(carts.Set(ctx, "ada", "tea", cluster.IfPresent()))
	fmt.Println(carts.Set(ctx, "ada", "tea", cluster.IfAbsent()))
	fmt.Println(carts.Set(ctx, "ada", "tea, milk", cluster.IfPresent()))
	fmt.Println(errors.Is(carts.Set(ctx, "ada", "coffee", cluster.IfAbsent()), cluster.ErrChanged))
	// Output:
	// cluster: not found
	// <nil>
	// <nil>
	// true
}
