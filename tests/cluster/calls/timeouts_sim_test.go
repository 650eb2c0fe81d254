//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A call to an owner that does not answer ends at the request timeout, or at the context's
// deadline if that is sooner.
func TestSimSilentOwner(t *testing.T) {
	harness.Simulate(t, 2, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Backups = -1 } // a backup would answer the reads
		nodes := s.Cluster(3)
		s.Settled()
		key := s.OwnedBy(nodes[1], "c", 1)[0]
		many := make([]string, 300)
		for i := range many {
			many[i] = fmt.Sprint("many", i)
		}
		c := nodes[0].C
		loads := harness.Open(t, nodes[0].Node, "loads", cluster.Options[[]byte]{Load: func(ctx context.Context, _ string) ([]byte, error) {
			select {
			case <-time.After(5 * time.Second):
			case <-ctx.Done():
			}
			return nil, errors.New("too late")
		}})
		loaded := s.OwnedBy(nodes[1], "loads", 1)[0]
		for name, call := range map[string]func(context.Context) error{
			"Get":      func(ctx context.Context) error { _, err := c.Get(ctx, key); return err },
			"Set":      func(ctx context.Context) error { return c.Set(ctx, key, []byte("v")) },
			"Delete":   func(ctx context.Context) error { return c.Delete(ctx, key) },
			"GetMany":  func(ctx context.Context) error { _, err := c.GetMany(ctx, many); return err },
			"GetLoads": func(ctx context.Context) error { _, err := loads.Get(ctx, loaded); return err },
			"Deletes":  func(ctx context.Context) error { return c.Delete(ctx, many...) },
			"Clear":    c.Clear,
		} {
			for _, own := range []time.Duration{0, 30 * time.Millisecond} {
				if invalidates := name == "Delete" || name == "Deletes" || name == "Clear"; invalidates && own == 0 {
					continue // it waits for the failover
				}
				ctx, cancel, limit := context.Background(), func() {}, harness.RequestTimeout
				if own > 0 {
					ctx, cancel = context.WithTimeout(ctx, own)
					limit = own
				}
				s.Isolate(nodes[1])
				begin := time.Now()
				err := call(ctx)
				took := time.Since(begin)
				cancel()
				var partial *cluster.PartialError
				if err == nil {
					t.Errorf("%s: no error from an owner that says nothing", name)
				} else if !errors.Is(err, cluster.ErrUnavailable) && !errors.As(err, &partial) && name != "GetLoads" {
					t.Errorf("%s: %v", name, err)
				}
				if took > limit && (own > 0 || name != "GetLoads") { // only the context ends a load
					t.Errorf("%s with %v took %v: %.120s", name, limit, took, fmt.Sprint(err))
				}
				s.Net.Heal()
				time.Sleep(3 * time.Second)
				s.Agreed()
			}
		}
	})
}
