package health_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
)

func ExampleWatch() {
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
	monitor := health.Watch(node)

	for _, c := range monitor.Verdict(ctx).Conditions {
		fmt.Printf("%s %s: %s\n", c.Level, c.Name, c.Title)
	}
	// Output: amber entries_without_backup: All of the entries lack a backup
}
