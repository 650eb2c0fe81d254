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

// Every replica schedules the job, and one of them runs it each night at 3:00 in Berlin.
func ExampleLocker_Schedule() {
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
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		log.Panic(err)
	}

	err = locks.Schedule(ctx, "invoices", lock.Daily{Hour: 3, Zone: berlin}, func(_ context.Context, due time.Time) error {
		log.Print("writing the invoices of ", due.In(berlin).Format(time.DateOnly))
		return nil
	})
	fmt.Println(err)
	// Output: <nil>
}

// On March 28, the clocks in Berlin jump from 2:00 to 3:00.
func ExampleDaily() {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		log.Fatal(err)
	}
	schedule := lock.Daily{Hour: 2, Minute: 30, Zone: berlin}
	at := time.Date(2027, time.March, 27, 0, 0, 0, 0, berlin)
	for range 3 {
		at = schedule.Next(at)
		fmt.Println(at.Format("Jan 2, 15:04 MST"))
	}
	// Output:
	// Mar 27, 02:30 CET
	// Mar 28, 03:30 CEST
	// Mar 29, 02:30 CEST
}
