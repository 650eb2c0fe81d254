package lock_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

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

// Every replica schedules the job, and one of them runs it in each hour.
func ExampleLocker_Every() {
	ctx := context.Background()
	node, err := cluster.Start(ctx, cluster.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := node.Leave(context.Background()); err != nil { // stops the job
			log.Print(err)
		}
	}()
	locks, err := lock.New(node, lock.Options{})
	if err != nil {
		log.Panic(err)
	}

	hours := make(chan time.Time, 1)
	err = locks.Every(ctx, "report", time.Hour, func(ctx context.Context, hour time.Time) error {
		select {
		case hours <- hour:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	if err != nil {
		log.Panic(err)
	}
	fmt.Println("the report's hour starts at minute", (<-hours).Minute())
	// Output: the report's hour starts at minute 0
}
