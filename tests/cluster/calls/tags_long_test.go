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

// What was deleted is not brought back by a caller that had read before.
func TestKeepDeleted(t *testing.T) { harness.Virtual(t, testKeepDeleted) }

func testKeepDeleted(t *harness.Bubble) {
	ctx := context.Background()
	caches := harness.OpenEach(t, harness.StartNodes(t, 3, nil), "sessions", cluster.Options[string]{KeepDeleted: time.Minute})
	for _, tt := range []struct {
		name string
		end  func(key string) error
		lets time.Duration // after this time a Set is accepted again
	}{
		{"delete", func(key string) error { return caches[1].Delete(ctx, key) }, time.Minute},
		{"clear", func(string) error { return caches[1].Clear(ctx) }, 5 * time.Second},
		{"tag", func(string) error { return caches[1].InvalidateTags(ctx, "user") }, time.Minute},
	} {
		for i := range 6 {
			key := fmt.Sprint(tt.name, i)
			before, err := caches[0].Read(ctx, key)
			if !errors.Is(err, cluster.ErrNotFound) {
				t.Fatal(err)
			}
			if err := tt.end(key); err != nil {
				t.Fatal(err)
			}
			late := func() [2]error {
				return [2]error{caches[2].Set(ctx, key, "late", cluster.Tags("user")), caches[0].SetIf(ctx, key, "late", before.Version, cluster.Tags("user"))}
			}
			if errs := late(); !errors.Is(errs[0], cluster.ErrDeleted) || !errors.Is(errs[1], cluster.ErrChanged) {
				t.Errorf("%s: late writes return %v", key, errs)
			}
			item, _ := caches[2].Read(ctx, key)
			if err := caches[2].SetIf(ctx, key, "new", item.Version, cluster.Tags("user")); err != nil {
				t.Errorf("%s: a write that depends on a later read: %v", key, err)
			}
			if errs := late(); !errors.Is(errs[0], cluster.ErrDeleted) || !errors.Is(errs[1], cluster.ErrChanged) {
				t.Errorf("%s: late writes over a new value return %v", key, errs)
			}
			time.Sleep(tt.lets + time.Second)
			if err := caches[0].Set(ctx, key, "later"); err != nil {
				t.Errorf("%s: after %v: %v", key, tt.lets, err)
			}
		}
	}
}
