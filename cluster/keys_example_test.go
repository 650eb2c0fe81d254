package cluster_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/peercache/peercache/cluster"
)

// The loop may change the cache. Here it deletes the keys with a prefix.
func ExampleCache_Keys() {
	ctx := context.Background()
	pages, end := open("pages", cluster.Options[string]{})
	defer end()
	for _, path := range []string{"/blog/1", "/blog/2", "/about"} {
		if err := pages.Set(ctx, path, "<html>"); err != nil {
			log.Panic(err)
		}
	}
	for path, err := range pages.Keys(ctx) {
		if err != nil {
			log.Panic(err) // the list is incomplete
		}
		if !strings.HasPrefix(path, "/blog/") {
			fmt.Println(path, "stays")
		} else if err := pages.Delete(ctx, path); err != nil {
			log.Panic(err)
		}
	}
	// Output: /about stays
}

// The cursor can go to a browser and come back to another replica.
func ExampleCache_KeysPage() {
	ctx := context.Background()
	users, end := open("users", cluster.Options[string]{})
	defer end()
	for _, id := range []string{"1", "2", "3"} {
		if err := users.Set(ctx, id, "a name"); err != nil {
			log.Panic(err)
		}
	}
	for cursor := uint64(0); ; {
		ids, next, err := users.KeysPage(ctx, cursor, 2)
		if err != nil {
			log.Panic(err)
		}
		for _, id := range ids {
			fmt.Println(id)
		}
		if cursor = next; cursor == 0 {
			break
		}
	}
	// Unordered output:
	// 1
	// 2
	// 3
}
