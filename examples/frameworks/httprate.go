package frameworks

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-chi/httprate"

	"github.com/peercache/peercache/cluster"
)

// perMinute enforces a limit across all replicas. Give each limit its own name.
//
// httprate reads before it increments, so each additional replica can let one extra request through. While a replica
// hangs, requests stall for 100 ms every second, and each replica allows the full limit.
func perMinute(node *cluster.Node, name string, limit int, by httprate.KeyFunc) (func(http.Handler) http.Handler, error) {
	counts, err := cluster.NewCache(node, "rate-"+name, cluster.Options[int]{TTL: 2 * time.Minute}) // two windows
	c := &counter{LimitCounter: httprate.NewLocalLimitCounter(time.Minute), counts: counts}
	return httprate.LimitBy(limit, time.Minute, by, httprate.WithLimitCounter(c)), err
}

type counter struct {
	httprate.LimitCounter // counts this replica's requests
	counts                *cluster.Cache[int]
	failedAt              atomic.Int64
}

func (c *counter) IncrementBy(key string, window time.Time, amount int) error {
	c.try(func(ctx context.Context) error {
		_, err := cluster.Add(ctx, c.counts, fmt.Sprint(window.Unix(), " ", key), amount)
		return err
	})
	return c.LimitCounter.IncrementBy(key, window, amount)
}

func (c *counter) Get(key string, window, previous time.Time) (now, before int, err error) {
	now, before, err = c.LimitCounter.Get(key, window, previous)
	c.try(func(ctx context.Context) error {
		keys := []string{fmt.Sprint(window.Unix(), " ", key), fmt.Sprint(previous.Unix(), " ", key)}
		shared, err := c.counts.GetMany(ctx, keys)
		now, before = max(now, shared[keys[0]]), max(before, shared[keys[1]])
		return err
	})
	return now, before, err
}

// try gives a call 100 ms, and skips it for a second after a failure, because httprate holds one lock during all calls.
func (c *counter) try(call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	if time.Since(time.UnixMilli(c.failedAt.Load())) > time.Second && call(ctx) != nil {
		c.failedAt.Store(time.Now().UnixMilli())
	}
}
