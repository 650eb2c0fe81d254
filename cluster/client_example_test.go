package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// A job uses the cache of the application's replicas, and takes no share of its entries.
func ExampleConfig_client() {
	ctx := context.Background()
	replica, err := cluster.Start(ctx, cluster.Config{}) // usually in another process
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := replica.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()

	job, err := cluster.Start(ctx, cluster.Config{Client: true, Join: []string{replica.GossipAddr()}})
	if err != nil {
		log.Panic(err)
	}
	defer job.Close()
	pages, err := cluster.NewCache(job, "pages", cluster.Options[string]{})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(pages.Set(ctx, "/shoes", "half price", cluster.Tags("sale")))
	fmt.Println(pages.InvalidateTags(ctx, "sale"))
	_, err = pages.Get(ctx, "/shoes")
	fmt.Println(err)
	fmt.Println(len(replica.Members()), "member")
	// Output:
	// <nil>
	// <nil>
	// cluster: not found
	// 1 member
}
