//go:build long

package calls

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestGetManyStartsNoQueriesAfterItsDeadline(t *testing.T) {
	keys := make([]string, 20_000)
	for i := range keys {
		keys[i] = strconv.Itoa(i)
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		var highest atomic.Int64
		load := func(_ context.Context, key string) (string, error) {
			number, _ := strconv.ParseInt(key, 10, 64)
			highest.Store(max(highest.Load(), number))
			time.Sleep(time.Second)
			return key, nil
		}
		shared, err := harness.NewCache(n, "shared", cluster.Options[string]{Load: load})
		own, localErr := local.New(n, "own", local.Options[string, string]{Load: load})
		if err := errors.Join(err, localErr); err != nil {
			t.Fatal(err)
		}
		for name, getMany := range map[string]func(context.Context, []string) (map[string]string, error){"shared": shared.GetMany, "local": own.GetMany} {
			highest.Store(0)
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			_, err := getMany(ctx, keys)
			cancel()
			time.Sleep(time.Minute)
			if !errors.Is(err, context.DeadlineExceeded) || highest.Load() > 4096 {
				t.Errorf("%s: key %d was loaded, and the error is %v", name, highest.Load(), err)
			}
		}
	})
}
