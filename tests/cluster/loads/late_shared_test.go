//go:build long

package loads

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Readers arrive on all nodes while the query runs. None of them has to wait for a second query.
func TestLateResultGoesToAllWaitingReaders(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		nodes, db := clustertest.Start(t, 2), new(careless)
		db.isSlow.Store(true)
		for name, open := range lateReaders(t, db, 0) {
			reads := []lateRead{open(nodes[0], name), open(nodes[1], name)}
			for key, want := range cutShort {
				var readers sync.WaitGroup
				for i := range 20 {
					readers.Go(func() {
						time.Sleep(time.Duration(i) * (lateTimeout - time.Millisecond) / 19)
						begun := time.Now()
						if got, took := reads[i%2](key), time.Since(begun); got != want || took > lateTimeout+lateTimeout/10 {
							t.Errorf("%s of %s: reader %d gets %d rows after %v", name, key, i, got, took)
						}
					})
				}
				readers.Wait()
			}
		}
	})
}

func TestNoWriteBuildsOnALateResult(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		ctx := t.Context()
		nodes, db := clustertest.Start(t, 2), new(careless)
		writes := map[string]func(c *cluster.Cache[int], key string) error{
			"Update": func(c *cluster.Cache[int], key string) error {
				_, err := c.Update(ctx, key, func(old int, _ bool) (int, error) {
					t.Errorf("the function of Update gets %d rows", old)
					return old, nil
				})
				return err
			},
			"Edit": func(c *cluster.Cache[int], key string) error {
				return c.Edit(ctx, key, func(e *cluster.Entry[int]) (bool, error) {
					t.Errorf("the function of Edit gets %d rows", e.Value)
					return false, nil
				})
			},
			"SetIf": func(c *cluster.Cache[int], key string) error {
				item, _ := c.Read(ctx, key)
				return c.SetIf(ctx, key, item.Value, item.Version)
			},
		}
		for name, write := range writes {
			want := context.DeadlineExceeded
			if name == "SetIf" {
				want = cluster.ErrChanged
			}
			// The write runs the loader itself, or waits for a reader on its own node or on the other.
			for readerAt := -1; readerAt < len(nodes); readerAt++ {
				for _, changeTimeout := range []time.Duration{0, time.Second} {
					cacheName := fmt.Sprint(name, ", reader at ", readerAt, ", ", changeTimeout)
					var caches []*cluster.Cache[int]
					for _, n := range nodes {
						c, err := harness.NewCache(n, cacheName, cluster.Options[int]{Load: db.load, LoadTimeout: lateTimeout, TTL: time.Hour, ChangeTimeout: changeTimeout})
						if err != nil {
							t.Fatal(err)
						}
						caches = append(caches, c)
					}
					for key := range cutShort {
						db.isSlow.Store(true)
						var reader sync.WaitGroup
						if readerAt >= 0 {
							reader.Go(func() { _, _ = caches[readerAt].Get(ctx, key) })
							time.Sleep(lateTimeout / 2)
						}
						if err := write(caches[0], key); !errors.Is(err, want) {
							t.Errorf("%s of %s: error %v, want %v", cacheName, key, err, want)
						}
						reader.Wait()
						db.isSlow.Store(false)
						if got, err := caches[1].Get(ctx, key); got != allRows {
							t.Errorf("%s of %s: %d rows are cached, error %v", cacheName, key, got, err)
						}
					}
				}
			}
		}
	})
}
