package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// A Delete repeats itself while the key's owner hangs, until the others have taken over. After
// the owner goes on, no node has the value.
func TestSimDeleteWhileTheOwnerHangs(t *testing.T) {
	simulate(t, 71, sim.LAN(), func(s *simulation) {
		s.change = func(c *Config) { c.RequestTimeout = 8 * time.Second }
		ctx := context.Background()
		var x stall
		nodes := s.cluster(2)
		owner := s.startOn(s.host(), "owner", s.addrs(), func(c *Config) { c.stall = x.wait })
		s.use(owner)
		waitActive(t, owner.Node)
		s.agreed()
		keys := s.ownedBy(owner, "c", 20)
		for i, key := range keys {
			if err := nodes[i%2].c.Set(ctx, key, []byte("session")); err != nil {
				t.Fatal(err)
			}
		}
		x.stop()
		owner.proc.Freeze()
		for i, key := range keys {
			begin := time.Now()
			if err := nodes[i%2].c.Delete(ctx, key); err != nil {
				t.Errorf("Delete fails after %v: %v", time.Since(begin), err)
			}
			if i == 0 {
				t.Logf("the first Delete took %v", time.Since(begin))
			}
		}
		owner.proc.Thaw()
		x.resume()
		s.agreed()
		for _, n := range s.all() {
			for _, key := range keys {
				if v, err := n.c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
					t.Errorf("%s: %s after its Delete: %q, %v", n.Name(), key, v, err)
				}
			}
		}
	})
}
