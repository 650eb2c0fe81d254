package lockmetrics_test

import (
	"context"
	"fmt"
	"log"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/metrics/lockmetrics"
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
	locks, err := lock.New(node, lock.Options{})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println(prometheus.NewRegistry().Register(lockmetrics.NewCollector(locks)))
	// Output: <nil>
}
