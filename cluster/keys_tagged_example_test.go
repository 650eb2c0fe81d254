package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// The loop ends all sessions of a user but one.
func ExampleCache_KeysWithTag() {
	ctx := context.Background()
	sessions, end := open("sessions", cluster.Options[string]{
		Tags: func(_, user string) []string { return []string{"user:" + user} },
	})
	defer end()
	for token, user := range map[string]string{"laptop": "ada", "phone": "ada", "tablet": "bob"} {
		if err := sessions.Set(ctx, token, user); err != nil {
			log.Panic(err)
		}
	}
	for token, err := range sessions.KeysWithTag(ctx, "user:ada") {
		if err == nil && token != "laptop" {
			err = sessions.Delete(ctx, token)
		}
		if err != nil {
			log.Panic(err) // some sessions may be left
		}
	}
	fmt.Println(sessions.GetMany(ctx, []string{"laptop", "phone", "tablet"}))
	// Output: map[laptop:ada tablet:bob] <nil>
}
