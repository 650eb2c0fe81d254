package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// The loader gets the request's tenant, but not its transaction, which may be over when the loader runs.
func ExampleOptions_loadContext() {
	type key string
	node, err := cluster.Start(context.Background(), cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	plans, err := cluster.NewLoadingCache(node, "plans", cluster.Options[string]{
		LoadContext: func(ctx context.Context) context.Context {
			return context.WithValue(context.Background(), key("tenant"), ctx.Value(key("tenant")))
		},
		Load: func(ctx context.Context, _ string) (string, error) {
			fmt.Println("tenant:", ctx.Value(key("tenant")), "transaction:", ctx.Value(key("transaction")))
			return "gold", nil
		},
	})
	if err != nil {
		log.Panic(err)
	}
	request := context.WithValue(context.Background(), key("tenant"), "acme")
	request = context.WithValue(request, key("transaction"), 7)
	fmt.Println(plans.Get(request, "acme/plan"))
	// Output:
	// tenant: acme transaction: <nil>
	// gold <nil>
}
