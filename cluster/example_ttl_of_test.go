package cluster_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
)

// An access token is kept until it expires. One that has expired already is returned, but fetched again.
func ExampleOptions_ttlOf() {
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
	type token struct{ Expiry time.Time }
	goodFor := map[string]time.Duration{"billing": time.Hour, "mail": 0}
	tokens, err := cluster.NewLoadingCache(node, "tokens", cluster.Options[token]{
		TTLOf: func(_ string, t token) time.Duration { return time.Until(t.Expiry) },
		Load: func(_ context.Context, service string) (token, error) {
			fmt.Println("fetching a token for", service)
			return token{time.Now().Add(goodFor[service])}, nil
		},
	})
	if err != nil {
		log.Panic(err)
	}
	for _, service := range []string{"billing", "billing", "mail", "mail"} {
		if _, err := tokens.Get(ctx, service); err != nil {
			log.Panic(err)
		}
	}
	// Output:
	// fetching a token for billing
	// fetching a token for mail
	// fetching a token for mail
}
