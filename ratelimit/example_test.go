package ratelimit_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/ratelimit"
)

func Example() {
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
	logins, err := ratelimit.New(node, "logins", ratelimit.Options{Limit: 2, Per: time.Hour})
	if err != nil {
		log.Panic(err)
	}

	for range 3 {
		result, err := logins.Allow(ctx, "ada")
		fmt.Println(result.Allowed, result.Remaining, result.RetryAfter.Round(time.Hour), err)
	}

	handler := logins.Middleware(ratelimit.RemoteIP)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for range 3 {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/login", nil))
		fmt.Println(response.Code)
	}
	// Output:
	// true 1 0s <nil>
	// true 0 1h0m0s <nil>
	// false 0 1h0m0s <nil>
	// 200
	// 200
	// 429
}
