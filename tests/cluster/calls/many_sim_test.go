//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// One key whose loader hangs, at whichever node, costs nobody the other keys: neither
// those that are in the cache nor those that are loaded meanwhile.
func TestSimGetManyWithAHangingLoader(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		caches := harness.OpenEach(t, harness.OnlyNodes(s.Cluster(3)), "rows", cluster.Options[string]{Load: func(ctx context.Context, key string) (string, error) {
			if strings.HasPrefix(key, "hangs") {
				<-ctx.Done()
				return "", ctx.Err()
			}
			time.Sleep(50 * time.Millisecond)
			return "row " + key, nil
		}})
		for round := range 12 {
			var keys []string
			for i := range 20 {
				keys = append(keys, fmt.Sprint("key", round, "/", i))
				if i%2 == 0 {
					if err := caches[0].Set(ctx, keys[i], "row "+keys[i]); err != nil {
						t.Fatal(err)
					}
				}
			}
			hangs := fmt.Sprint("hangs", round)
			asked := caches[round%3]
			begin := time.Now()
			limited, cancel := context.WithTimeout(ctx, time.Second)
			got, err := asked.GetMany(limited, append(keys, hangs))
			cancel()
			took := time.Since(begin)
			if !errors.Is(err, cluster.ErrUnavailable) || took > time.Second {
				t.Errorf("round %d: after %v the error is %v", round, took, err)
			}
			for _, key := range keys {
				if got[key] != "row "+key {
					t.Errorf("round %d: %s is %q", round, key, got[key])
				}
			}
			if len(got) != len(keys) {
				t.Errorf("round %d: %d values, want %d", round, len(got), len(keys))
			}
		}
	})
}
