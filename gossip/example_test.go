package gossip_test

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/gossip"
)

func Example() {
	first, err := gossip.Start(gossip.Config{ID: "first"})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer first.Close()

	events := make(chan gossip.Event, 10)
	second, err := gossip.Start(gossip.Config{
		ID:      "second",
		Join:    []string{first.Addr()},
		OnEvent: func(e gossip.Event) { events <- e },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer second.Close()

	e := <-events
	fmt.Println(e.Member.ID, e.Kind)

	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := first.Leave(ctx); err != nil {
		fmt.Println(err)
	}
	e = <-events
	fmt.Println(e.Member.ID, e.Kind)

	// Output:
	// first joined
	// first left
}
