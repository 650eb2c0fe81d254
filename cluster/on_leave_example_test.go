package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
)

func ExampleNode_OnLeave() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Panic(err)
	}
	visits, err := cluster.NewCache(node, "visits", cluster.Options[int]{})
	if err != nil {
		log.Panic(errors.Join(err, node.Leave(ctx)))
	}
	node.OnLeave(func(ctx context.Context) { fmt.Println("a last write:", visits.Set(ctx, "home", 1)) })
	remove := node.OnLeave(func(context.Context) { fmt.Println("this was taken back") })
	remove()

	fmt.Println("left:", node.Leave(ctx))
	fmt.Println("a later write:", visits.Set(ctx, "home", 2))
	// Output:
	// a last write: <nil>
	// left: <nil>
	// a later write: cluster: node is closed
}
