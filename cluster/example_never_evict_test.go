package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A flood of new addresses cannot push out the counter of an old one.
func ExampleOptions_neverEvict() {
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
	attempts, err := cluster.NewCache(node, "attempts", cluster.Options[int]{TTL: time.Hour, NeverEvict: true, Reserve: 0.0001})
	if err != nil {
		log.Panic(err)
	}
	for i := 0; err == nil; i++ {
		_, err = cluster.Add(ctx, attempts, fmt.Sprint("address ", i), 1)
	}
	fmt.Println("full:", errors.Is(err, cluster.ErrFull))
	fmt.Println(cluster.Add(ctx, attempts, "address 0", 1))
	// Output:
	// full: true
	// 2 <nil>
}
