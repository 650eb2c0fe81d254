package pubsub_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
)

// start starts a node. In production each is in a process of its own.
func start(join ...string) *cluster.Node {
	node, err := cluster.Start(context.Background(), cluster.Config{Join: join, RequestTimeout: 10 * time.Second})
	if err != nil {
		log.Panic(err)
	}
	return node
}

func leave(node *cluster.Node) {
	if err := node.Leave(context.Background()); err != nil {
		log.Print(err)
	}
}

func Example() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	one := start()
	defer leave(one)
	other := start(one.GossipAddr())
	defer leave(other)

	sub, err := pubsub.Open(one).Subscribe(ctx, "prices")
	if err != nil {
		log.Panic(err)
	}
	if _, err := pubsub.Open(other).Publish(ctx, "prices", "tea costs 4"); err != nil {
		log.Panic(err)
	}
	for m, err := range sub.Messages() {
		if errors.Is(err, pubsub.ErrGap) {
			continue // read all prices from the database here
		} else if err != nil {
			log.Panic(err) // the node is closed
		}
		fmt.Println(m.Payload)
		cancel()
	}
	// Output: tea costs 4
}

func ExampleBus_SubscribePatterns() {
	ctx, node := context.Background(), start()
	defer leave(node)
	bus := pubsub.Open(node)
	sub, err := bus.SubscribePatterns(ctx, "room.*")
	if err != nil {
		log.Panic(err)
	}
	defer sub.Close()
	receivers, err := bus.PublishMany(ctx, []pubsub.Message{{Channel: "lobby", Payload: "hello"}, {Channel: "room.7", Payload: "hi"}})
	fmt.Println(receivers, err)
	m, _, _ := sub.Poll()
	fmt.Println(m.Pattern, m.Channel, m.Payload)
	// Output:
	// [0 1] <nil>
	// room.* room.7 hi
}

func ExampleBus_Subscribers() {
	ctx, node := context.Background(), start()
	defer leave(node)
	bus := pubsub.Open(node)
	sub, err := bus.Subscribe(ctx, "room.1")
	if err != nil {
		log.Panic(err)
	}
	if err := sub.Add(ctx, "room.2"); err != nil {
		log.Panic(err)
	}
	sub.Remove("room.1")
	fmt.Println(bus.Subscribers(ctx, "room.1", "room.2"))
	// Output: [0 1] <nil>
}
