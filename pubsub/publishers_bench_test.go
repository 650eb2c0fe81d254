//go:build long

package pubsub_test

import (
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// BenchmarkPublishers measures how long some callers take to publish four messages each, for a subscriber on another node.
func BenchmarkPublishers(b *testing.B) {
	nodes := harness.StartNodes(b, 2, nil)
	bus := pubsub.Open(nodes[0])
	sub, err := pubsub.Open(nodes[1]).Subscribe(b.Context(), "news")
	if err != nil {
		b.Fatal(err)
	}
	defer sub.Close()
	go func() { // ends with the subscription
		for range sub.Messages() {
			continue
		}
	}()
	publish := func() error {
		for range 4 {
			if _, err := bus.Publish(b.Context(), "news", "payload"); err != nil {
				return err
			}
		}
		return nil
	}
	testutil.IdleAndBusy(b, func(b *testing.B, goroutines int) {
		for _, callers := range []int{8, 64} {
			b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
				testutil.MeasureBusy(b, goroutines, func() error {
					var all errgroup.Group
					for range callers {
						all.Go(publish)
					}
					return all.Wait()
				})
			})
		}
	})
}
