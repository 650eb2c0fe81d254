//go:build long

package requests

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// After a quiet minute, the connection for large answers is closed. While it is dialed again, large values fill the
// queue of waiting answers, and leave no room for a page of keys.
func TestSimListingBesideLargeValues(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		t := s.T
		s.Change = func(c *cluster.Config) { c.Memory, c.Backups, c.RequestTimeout = 0, -1, 0 }
		nodes := s.Cluster(2)
		owner, reader := nodes[0], nodes[1]
		var keys []string
		for i := 0; len(keys) < 200; i++ {
			key := fmt.Sprint(i, strings.Repeat("k", 4000))
			if owner.Where("keep", key).Owner != owner.Name() {
				continue
			}
			size := 1
			if len(keys) < 20 {
				size = 900_000
			}
			if err := owner.Keep.Set(t.Context(), key, make([]byte, size)); err != nil {
				t.Fatal(err)
			}
			keys = append(keys, key)
		}
		time.Sleep(90 * time.Second)
		var reads sync.WaitGroup
		for _, key := range keys[:20] {
			reads.Go(func() {
				if _, err := reader.Keep.Get(t.Context(), key); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait() // all requests are on their way
		begun := time.Now()
		listed := 0
		for _, err := range reader.Keep.Keys(t.Context()) {
			if err != nil {
				t.Errorf("after %d keys: %v", listed, err)
			}
			listed++
		}
		took := time.Since(begun)
		t.Logf("the listing takes %v", took)
		if listed != len(keys) || took >= harness.RequestTimeout {
			t.Errorf("%d of %d keys after %v", listed, len(keys), took)
		}
		reads.Wait()
	})
}
