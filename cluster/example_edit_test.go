package cluster_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A user may try two passwords in a minute. The minute begins with the first attempt.
func ExampleCache_Edit() {
	ctx := context.Background()
	attempts, end := open("attempts", cluster.Options[int]{})
	defer end()
	for range 3 {
		var allowed bool
		err := attempts.Edit(ctx, "ada", func(e *cluster.Entry[int]) (write bool, err error) {
			if !e.Found {
				e.Found, e.Expires = true, time.Now().Add(time.Minute)
			}
			e.Value++
			allowed = e.Value <= 2
			return allowed, nil // a refused attempt costs no write
		})
		if err != nil {
			log.Panic(err)
		}
		fmt.Println(allowed)
	}
	// Output:
	// true
	// true
	// false
}

// A code that was sent by mail works only once, whichever replica gets it.
func ExampleCache_Remove() {
	ctx := context.Background()
	codes, end := open("codes", cluster.Options[string]{TTL: 10 * time.Minute})
	defer end()
	if err := codes.Set(ctx, "ada:492817", "unused"); err != nil {
		log.Panic(err)
	}
	fmt.Println(codes.Remove(ctx, "ada:492817"))
	fmt.Println(codes.Remove(ctx, "ada:492817"))
	// Output:
	// true <nil>
	// false <nil>
}
