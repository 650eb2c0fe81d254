package node_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
)

func ExampleNode_OnLeave() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	n, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Panic(err)
	}
	visits, err := cluster.NewCache(n, "visits", cluster.Options[int]{})
	if err != nil {
		log.Panic(errors.Join(err, n.Leave(ctx)))
	}
	node.Of(n).OnLeave(func(ctx context.Context) { fmt.Println("a last write:", visits.Set(ctx, "home", 1)) })
	remove := node.Of(n).OnLeave(func(context.Context) { fmt.Println("this was taken back") })
	remove()

	fmt.Println("left:", n.Leave(ctx))
	fmt.Println("a later write:", visits.Set(ctx, "home", 2))
	// Output:
	// a last write: <nil>
	// left: <nil>
	// a later write: cluster: node is closed
}
