//go:build long

package loading_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A loader takes as long as its caller has time, sees the values of the caller's context and
// not its end, and its caller gets its error as it is.
func TestLoadRunsForItsCaller(t *testing.T) { harness.Virtual(t, testLoadRunsForItsCaller) }

func testLoadRunsForItsCaller(t *harness.Bubble) {
	type name struct{}
	errDB := errors.New("the database is down")
	nodes := harness.StartNodes(t, 3, nil)
	caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: func(ctx context.Context, key string) (string, error) {
		if strings.HasPrefix(key, "broken") {
			return "", errDB
		}
		tasks.Sleep(ctx, 3*time.Second)
		return fmt.Sprint(ctx.Value(name{})), ctx.Err()
	}})
	for i := range 9 {
		ctx := context.WithValue(context.Background(), name{}, i)
		c := caches[i%3]
		if v, err := c.Get(ctx, fmt.Sprint("k", i)); v != fmt.Sprint(i) {
			t.Errorf("%q, %v", v, err)
		}
		if _, err := c.Get(ctx, fmt.Sprint("broken", i)); !errors.Is(err, errDB) {
			t.Errorf("error %v", err)
		}
	}
}

// A Load may end its goroutine, as a test's Fatal does. That is an error for those who
// wait, and the key can be loaded again.
func TestLoadThatDoesNotReturn(t *testing.T) { harness.Virtual(t, testLoadThatDoesNotReturn) }

func testLoadThatDoesNotReturn(t *harness.Bubble) {
	n := harness.StartNode(t, "n1", nil, nil)
	var runs atomic.Int64
	c := harness.OpenLoading(t, []*cluster.Node{n}, cluster.Options[string]{Load: func(context.Context, string) (string, error) {
		if runs.Add(1)%2 == 1 {
			runtime.Goexit()
		}
		return "v", nil
	}})[0]
	for i := range 4 {
		_, err := c.Get(context.Background(), "k")
		if lost := i%2 == 0; errors.Is(err, callback.ErrNoReturn) != lost || (err == nil) == lost {
			t.Errorf("run %d: %v", i+1, err)
		}
		if err := c.Delete(context.Background(), "k"); err != nil {
			t.Fatal(err)
		}
	}
}
