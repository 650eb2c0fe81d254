package pubsubmetrics_test

import (
	"context"
	"fmt"
	"log"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/metrics/pubsubmetrics"
	"github.com/peercache/peercache/pubsub"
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
	fmt.Println(prometheus.NewRegistry().Register(pubsubmetrics.NewCollector(pubsub.Open(node))))
	// Output: <nil>
}
