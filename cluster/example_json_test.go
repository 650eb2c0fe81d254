package cluster_test

import (
	"context"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
)

// NewCache refuses a type of which JSON loses a field, unless you choose that codec.
func ExampleJSON() {
	type page struct {
		Title    string
		Rendered string `json:"-"` // each reader makes it anew
	}
	ctx := context.Background()
	pages, end := open("pages", cluster.Options[page]{Codec: cluster.JSON[page]()})
	defer end()
	if err := pages.Set(ctx, "home", page{Title: "Home", Rendered: "<h1>Home</h1>"}); err != nil {
		log.Panic(err)
	}
	home, err := pages.Get(ctx, "home")
	fmt.Printf("%+v %v\n", home, err)
	// Output: {Title:Home Rendered:} <nil>
}
