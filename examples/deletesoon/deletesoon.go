// Package deletesoon invalidates a local cache without making the writer wait for a slow replica.
//
// Copy the code instead of importing it, because it may change in any version.
package deletesoon

import (
	"context"
	"log"
	"sync"
	"time"

	"github.com/peercache/peercache/local"
)

// DeleteSoon waits at most 10 ms for a Delete, which then continues in the background. Call deletes.Wait before Leave.
// Do not give Delete a short deadline instead, because each timeout counts as a failed write and raises alerts.
func DeleteSoon[K comparable, V any](deletes *sync.WaitGroup, cache *local.Cache[K, V], key K) {
	done := make(chan struct{})
	deletes.Go(func() {
		defer close(done)
		if err := cache.Delete(context.Background(), key); err != nil {
			log.Print(err) // the node goes on trying
		}
	})
	select {
	case <-done:
	case <-time.After(10 * time.Millisecond):
	}
}
