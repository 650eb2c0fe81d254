package cluster_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// This application stores a session under the hash of its token.
func ExampleCache_LocalToken() {
	ctx := context.Background()
	sessions, end := open("sessions", cluster.Options[string]{})
	defer end()
	keyOf := func(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

	token := sessions.LocalToken(func() (token, key string) {
		token = rand.Text() + rand.Text() // one has too few bits to spare
		return token, keyOf(token)
	})
	if err := sessions.Set(ctx, keyOf(token), "Ada"); err != nil {
		log.Panic(err)
	}
	fmt.Println(sessions.Get(ctx, keyOf(token)))
	// Output: Ada <nil>
}
