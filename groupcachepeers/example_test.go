package groupcachepeers_test

import (
	"context"
	"fmt"
	"log"

	"github.com/golang/groupcache"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/groupcachepeers"
)

// A program with a group. Started on several machines, with a Join and a Secret in the
// Config, the processes share the work: each key is loaded by its owner.
func ExampleRegister() {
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
	groupcachepeers.Register(node)

	greetings := groupcache.NewGroup("greetings", 64<<20, groupcache.GetterFunc(
		func(_ context.Context, key string, dest groupcache.Sink) error {
			return dest.SetString("Hello, " + key + "!")
		}))
	var greeting string
	err = greetings.Get(ctx, "Ada", groupcache.StringSink(&greeting))
	fmt.Println(greeting, err)
	// Output: Hello, Ada! <nil>
}
