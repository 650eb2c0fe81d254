package lock_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
)

func Example() {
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
	locks, err := lock.New(node, lock.Options{})
	if err != nil {
		log.Panic(err)
	}

	first, err := locks.Lock(ctx, "invoices")
	if err != nil {
		log.Panic(err)
	}
	_, err = locks.TryLock(ctx, "invoices") // on any replica
	fmt.Println("held:", errors.Is(err, lock.ErrHeld))
	if err := first.Unlock(ctx); err != nil {
		log.Panic(err)
	}

	second, err := locks.Lock(ctx, "invoices")
	if err != nil {
		log.Panic(err)
	}
	fmt.Println("the first context has ended:", first.Context().Err() != nil)
	fmt.Println("the token has risen:", second.Token() > first.Token())
	if err := second.Unlock(ctx); err != nil {
		log.Panic(err)
	}
	// Output:
	// held: true
	// the first context has ended: true
	// the token has risen: true
}
