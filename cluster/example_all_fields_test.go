package cluster_test

import (
	"context"
	"fmt"

	"github.com/peercache/peercache/cluster"
)

// The tag keeps the hash out of the service's responses. With the default codec, the cache would lose it too.
func ExampleAllFields() {
	type account struct {
		Name string `json:"name"`
		Hash string `json:"-"`
	}
	accounts, end := open("accounts", cluster.Options[account]{
		Codec: cluster.AllFields[account](),
		Load:  func(context.Context, string) (account, error) { return account{"Ada", "$2a$10$4TD0"}, nil },
	})
	defer end()

	fmt.Println(accounts.Get(context.Background(), "ada"))
	// Output: {Ada $2a$10$4TD0} <nil>
}
