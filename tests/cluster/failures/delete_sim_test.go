//go:build long

package failures

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A Delete repeats itself while the key's owner hangs, until the others have taken over. After
// the owner goes on, no node has the value.
func TestSimDeleteWhileTheOwnerHangs(t *testing.T) {
	harness.Simulate(t, 71, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.RequestTimeout = 8 * time.Second }
		ctx := context.Background()
		nodes := s.Cluster(2)
		owner := s.Join("owner")
		s.Agreed()
		keys := s.OwnedBy(owner, "c", 20)
		for i, key := range keys {
			if err := nodes[i%2].C.Set(ctx, key, []byte("session")); err != nil {
				t.Fatal(err)
			}
		}
		owner.Freeze()
		for i, key := range keys {
			begin := time.Now()
			if err := nodes[i%2].C.Delete(ctx, key); err != nil {
				t.Errorf("Delete fails after %v: %v", time.Since(begin), err)
			}
			if i == 0 {
				t.Logf("the first Delete took %v", time.Since(begin))
			}
		}
		owner.Thaw()
		s.Agreed()
		for _, n := range s.All() {
			for _, key := range keys {
				if v, err := n.C.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
					t.Errorf("%s: %s after its Delete: %q, %v", n.Name(), key, v, err)
				}
			}
		}
	})
}
