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
	defer node.Close()
	fmt.Println(prometheus.NewRegistry().Register(pubsubmetrics.NewCollector(pubsub.Open(node))))
	// Output: <nil>
}
