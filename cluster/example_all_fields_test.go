package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// The tag keeps the hash out of the service's responses. With JSON, the default of NewCache, the cache would lose it too.
func ExampleAllFields() {
	type account struct {
		Name string `json:"name"`
		Hash string `json:"-"`
	}
	ctx := context.Background()
	accounts, end := open("accounts", cluster.Options[account]{Codec: cluster.AllFields[account]()})
	defer end()

	if err := accounts.Set(ctx, "ada", account{"Ada", "$2a$10$4TD0"}); err != nil {
		log.Panic(err)
	}
	fmt.Println(accounts.Get(ctx, "ada"))
	// Output: {Ada $2a$10$4TD0} <nil>
}
