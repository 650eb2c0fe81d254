package metrics_test

import (
	"context"
	"log"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/metrics"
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
	prometheus.MustRegister(metrics.NewCollector(node))
	http.Handle("GET /metrics", promhttp.Handler())
}
