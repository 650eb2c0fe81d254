//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestLoadersCallerGetsWhatAllGet(t *testing.T) {
	harness.Virtual(t, testLoadersCallerGetsWhatAllGet)
}

func testLoadersCallerGetsWhatAllGet(t *harness.Bubble) {
	caches := harness.OpenEach(t, harness.StartNodes(t, 2, nil), "c", cluster.Options[map[string]any]{
		Load: func(context.Context, string) (map[string]any, error) { return map[string]any{"stock": 3}, nil },
	})
	for i := range 6 { // some keys are here, some elsewhere
		for _, c := range caches {
			if v, err := c.Get(context.Background(), fmt.Sprint("k", i)); v["stock"] != 3.0 {
				t.Errorf("got a %T, %v; want a float64", v["stock"], err)
			}
		}
	}
}

// A loader may pass on the miss of a cache that cannot tell. That is a failure, and no fact to remember.
func TestLoaderInDoubtIsNotRemembered(t *testing.T) {
	harness.Virtual(t, testLoaderInDoubtIsNotRemembered)
}

func testLoaderInDoubtIsNotRemembered(t *harness.Bubble) {
	errs := []error{errors.Join(cluster.ErrNotFound, cluster.ErrUnavailable), nil}
	c := harness.OpenLoading(t, harness.StartNodes(t, 1, nil), cluster.Options[string]{NegativeTTL: time.Minute, Load: func(context.Context, string) (string, error) {
		return "v", errs[0]
	}})[0]
	for ; len(errs) > 0; errs = errs[1:] {
		if _, err := c.Get(context.Background(), "k"); !errors.Is(err, errs[0]) {
			t.Errorf("got %v, want %v", err, errs[0])
		}
	}
}
