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

// Every replica has a timer for a nightly job. A lock alone would let a replica whose timer is late
// run the job again, so the holder also records that the job is done.
func Example_nightlyJob() {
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
	done, err := cluster.NewCache(node, "jobs-done", cluster.Options[bool]{TTL: 48 * time.Hour, NeverEvict: true})
	if err != nil {
		log.Panic(err)
	}

	fail := func(context.Context) error { return errors.New("the mail server is down") }
	send := func(context.Context) error {
		fmt.Println("the report is sent")
		return nil
	}
	// These calls stand for three replicas.
	fmt.Println("first:", runOnce(ctx, locks, done, "report 2026-03-01", fail))
	fmt.Println("second:", runOnce(ctx, locks, done, "report 2026-03-01", send))
	fmt.Println("late:", runOnce(ctx, locks, done, "report 2026-03-01", send))
	// Output:
	// first: the mail server is down
	// the report is sent
	// second: <nil>
	// late: <nil>
}

// runOnce runs a job unless a replica has done so. The name is that of one run, like "report 2026-03-01".
// Take it from the scheduled date rather than the clock, so that replicas agree around midnight.
// If the job fails or its replica crashes, the next call runs it.
//
// If you can afford to miss a run, skip the lock, and run the job wherever a Set with cluster.IfAbsent returns nil.
// The run is then lost if that replica crashes, or if the Set takes effect but returns an error.
func runOnce(ctx context.Context, locks *lock.Locker, done *cluster.Cache[bool], name string, job func(context.Context) error) error {
	held, err := locks.Lock(ctx, name)
	if err != nil {
		return err
	}
	defer held.Unlock(ctx)
	_, err = done.Get(ctx, name)
	if !cluster.IsMiss(err) {
		return err // nil if the job is done; otherwise the cluster cannot tell
	}
	if err := job(held.Context()); err != nil {
		return err
	}
	return done.Set(held.Context(), name, true)
}
