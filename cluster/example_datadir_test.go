package cluster_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/peercache/peercache/cluster"
)

// The only node stops in order and starts again. One user stays logged in, and the other stays logged out.
func ExampleConfig_dataDir() {
	ctx := context.Background()
	check := func(err error) {
		if err != nil {
			log.Panic(err)
		}
	}
	dir, err := os.MkdirTemp("", "peercache")
	check(err)
	defer os.RemoveAll(dir)
	run := func(work func(sessions *cluster.Cache[string])) {
		node, err := cluster.Start(ctx, cluster.Config{DataDir: dir})
		check(err)
		defer func() { check(node.Leave(context.Background())) }()
		sessions, err := cluster.NewCache(node, "sessions", cluster.Options[string]{})
		check(err)
		work(sessions)
	}

	run(func(sessions *cluster.Cache[string]) {
		check(sessions.Set(ctx, "token1", "Ada"))
		check(sessions.Set(ctx, "token2", "Bob"))
		check(sessions.Delete(ctx, "token2"))
	})
	run(func(sessions *cluster.Cache[string]) {
		fmt.Println(sessions.GetMany(ctx, []string{"token1", "token2"}))
	})
	// Output: map[token1:Ada] <nil>
}
