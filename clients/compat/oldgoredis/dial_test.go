// Package oldgoredis tests go-redis 9.16, the last release that recognizes context.DeadlineExceeded only by ==.
// It is a module of its own, because a module has one version of each dependency.
package oldgoredis

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/redisfront"
)

// The client gives up before the failover. If it sent its command again, both copies would run afterwards.
func TestIncrCountsOnceWhileANodeHangs(t *testing.T) {
	if redis.Version() != "9.16.0" {
		t.Fatalf("go-redis has the version %s: keep 9.16.0 here", redis.Version())
	}
	synctest.Test(t, func(t *testing.T) {
		const keys = 60
		ctx, nodes := t.Context(), clustertest.Start(t, 3)
		front, err := redisfront.New(nodes[0], redisfront.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer front.Close()
		client := redis.NewClient(&redis.Options{Dialer: front.Dial, ReadTimeout: time.Second, PoolSize: keys})
		defer client.Close()
		time.Sleep(10 * time.Second) // the backups are complete

		clustertest.Pause(t, nodes[2])
		var calls sync.WaitGroup
		var timeouts atomic.Int32
		for key := range keys {
			calls.Go(func() {
				if err := client.Incr(ctx, fmt.Sprint(key)).Err(); os.IsTimeout(err) {
					timeouts.Add(1)
				} else if err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		clustertest.Resume(t, nodes[2])
		time.Sleep(10 * time.Second) // commands that the client has given up still run

		repeated := 0
		for key := range keys {
			count, err := client.Get(ctx, fmt.Sprint(key)).Int()
			if err != nil && !errors.Is(err, redis.Nil) {
				t.Fatal(err)
			}
			if count > 1 {
				repeated++
			}
		}
		if repeated > 0 || timeouts.Load() == 0 {
			t.Errorf("%d of %d INCRs count more than once, and %d have timed out", repeated, keys, timeouts.Load())
		}
	})
}
