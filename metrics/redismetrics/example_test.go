package redismetrics_test

import (
	"context"
	"fmt"
	"log"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/metrics/redismetrics"
	"github.com/peercache/peercache/redisfront"
)

func ExampleNewCollector() {
	node, err := cluster.Start(context.Background(), cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil {
			log.Print(err)
		}
	}()
	server, err := redisfront.New(node, redisfront.Options{})
	if err != nil {
		log.Panic(err)
	}
	defer server.Close()

	registry := prometheus.NewRegistry()
	fmt.Println(registry.Register(redismetrics.NewCollector(server)))
	// Output: <nil>
}
