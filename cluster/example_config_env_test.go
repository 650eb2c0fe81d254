package cluster_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/peercache/peercache/cluster"
)

func ExampleConfigFromEnv() {
	os.Setenv("PEERCACHE_NAME", "shop-1") // usually in a manifest, with PEERCACHE_JOIN and others
	defer os.Unsetenv("PEERCACHE_NAME")

	config, err := cluster.ConfigFromEnv()
	if err != nil {
		log.Fatal(err)
	}
	node, err := cluster.Start(context.Background(), config)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(node.Name(), node.Leave(context.Background()))
	// Output: shop-1 <nil>
}
