//go:build long

package defaults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

type (
	transactionKey struct{}
	tenantKey      struct{}
	localeKey      struct{}
)

func TestNewCacheRequiresLoadContext(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		load := func(ctx context.Context, _ string) (string, error) {
			return fmt.Sprint(ctx.Value(tenantKey{}), " ", ctx.Value(transactionKey{})), nil
		}
		loadMany := func(context.Context, []string) (map[string]string, error) { return nil, nil }
		for _, o := range []cluster.Options[string]{{Load: load}, {LoadMany: loadMany}, {DetachGetOrLoad: true}} {
			_, err := cluster.NewCache(n, "refused", o)
			wantError(t, err, "Options.LoadContext")
		}
		request := context.WithValue(context.WithValue(t.Context(), tenantKey{}, "shop"), transactionKey{}, "open")
		for want, loadContext := range map[string]func(context.Context) context.Context{
			"<nil> <nil>": func(context.Context) context.Context { return nil },
			"shop <nil>":  copyTenant,
		} {
			c, err := cluster.NewCache(n, want, cluster.Options[string]{Load: load, LoadContext: loadContext})
			must(t, err)
			if got, err := c.Get(request, "k"); got != want {
				t.Errorf("the loader sees %q, want %q: %v", got, want, err)
			}
		}
		plain := harness.Open(t, n, "plain", cluster.Options[string]{})
		if got, err := plain.GetOrLoad(request, "k", func(ctx context.Context) (string, error) { return load(ctx, "") }); got != "shop open" {
			t.Errorf("the function of a GetOrLoad sees %q: %v", got, err)
		}
	})
}

func copyTenant(ctx context.Context) context.Context {
	return context.WithValue(context.Background(), tenantKey{}, ctx.Value(tenantKey{}))
}

type (
	loader = func(context.Context, string) (string, error)
	reader = loader
)

// readersOf opens each kind of cache that hides its callers' values, and returns each way to load.
func readersOf(t *harness.Bubble, n *cluster.Node, load loader, loadContext func(context.Context) context.Context) map[string]reader {
	readers := make(map[string]reader)
	for _, method := range []string{"Get", "GetMany", "GetOrLoad"} {
		shared, errShared := cluster.NewLoadingCache(n, "shared"+method, cluster.Options[string]{Load: load, LoadContext: loadContext})
		own, errOwn := local.New(n, "local"+method, local.Options[string, string]{Load: load, LoadContext: loadContext})
		must(t, errShared, errOwn)
		for name, c := range map[string]interface {
			Get(context.Context, string) (string, error)
			GetMany(context.Context, []string) (map[string]string, error)
			GetOrLoad(context.Context, string, func(context.Context) (string, error)) (string, error)
		}{"shared": shared, "local": own} {
			readers[name+method] = func(ctx context.Context, key string) (string, error) {
				switch method {
				case "Get":
					return c.Get(ctx, key)
				case "GetOrLoad":
					return c.GetOrLoad(ctx, key, func(ctx context.Context) (string, error) { return load(ctx, key) })
				}
				values, err := c.GetMany(ctx, []string{key})
				return values[key], err
			}
		}
	}
	return readers
}

// queryTenant asks for a tenant and a locale. It returns the tenant, or the error that its key names.
func queryTenant(ctx context.Context, key string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	tenant, _ := ctx.Value(tenantKey{}), ctx.Value(localeKey{})
	return fmt.Sprint(tenant), map[string]error{"failing": errDeclined, "missing": cluster.ErrNotFound}[key]
}

func TestHiddenValueIsNamed(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		var log harness.NodeLog
		n := harness.StartNode(t, "solo", nil, harness.LogTo(&log))
		request := context.WithValue(context.WithValue(t.Context(), tenantKey{}, "secret"), transactionKey{}, "open")
		for name, read := range readersOf(t, n, queryTenant, nil) {
			for _, key := range []string{"a", "b"} {
				if got, err := read(request, key); got != "<nil>" {
					t.Errorf("%s: the loader sees %q: %v", name, got, err)
				}
			}
			_, err := read(request, "failing")
			wantError(t, err, "LoadContext", "defaults.tenantKey")
			if !errors.Is(err, errDeclined) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: the error is %v", name, err)
			}
			if _, err := read(request, "missing"); err != nil && err.Error() != cluster.ErrNotFound.Error() {
				t.Errorf("%s: a miss is %v", name, err)
			}
			if _, err := read(t.Context(), "failing"); !errors.Is(err, errDeclined) || strings.Contains(err.Error(), "LoadContext") {
				t.Errorf("%s: for a caller without a tenant, the error is %v", name, err)
			}
			if log.Count("cache="+name+" ", "LoadContext") != 1 || log.Count("cache="+name+" ", "WARN", "defaults.tenantKey") != 1 {
				t.Errorf("%s: want one warning, which names the tenant's key:\n%s", name, &log)
			}
		}
		if log.Count("secret") > 0 {
			t.Errorf("the log has a value:\n%s", &log)
		}
	})
}

func TestNothingIsNamedWithLoadContextOrInANestedRead(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		var log harness.NodeLog
		nodes := harness.StartNodes(t, 2, harness.LogTo(&log))
		request := context.WithValue(context.WithValue(t.Context(), tenantKey{}, "shop"), localeKey{}, "de")
		for name, read := range readersOf(t, nodes[0], queryTenant, copyTenant) {
			if got, err := read(request, "k"); got != "shop" {
				t.Errorf("%s: the loader sees %q: %v", name, got, err)
			}
		}
		inner, err := cluster.NewLoadingCache(nodes[1], "inner", cluster.Options[string]{Load: func(context.Context, string) (string, error) { return "v", nil }})
		must(t, err)
		middle, err := local.New(nodes[1], "middle", local.Options[string, string]{Load: inner.Get})
		must(t, err)
		outer, err := local.New(nodes[1], "outer", local.Options[string, string]{Load: middle.Get})
		must(t, err, errorOf(outer.Get(request, "k")))
		if log.Count("LoadContext") > 0 {
			t.Errorf("the log has\n%s", &log)
		}
	})
}

// reused is the context of a router that the library does not know.
type reused struct {
	context.Context
	isOver, wasReadLate atomic.Bool
}

func (r *reused) Value(any) any {
	r.wasReadLate.CompareAndSwap(false, r.isOver.Load())
	return nil
}

func TestLoaderNeverReadsTheContextOfAnEndedCall(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		late := func(ctx context.Context, key string) (string, error) {
			time.Sleep(time.Second)
			return queryTenant(ctx, key)
		}
		for name, read := range readersOf(t, n, late, nil) {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			request := &reused{Context: ctx}
			_, err := read(request, "k")
			request.isOver.Store(true)
			cancel()
			time.Sleep(2 * time.Second)
			if err == nil || request.wasReadLate.Load() {
				t.Errorf("%s: the call returns %v; its context was read later: %t", name, err, request.wasReadLate.Load())
			}
		}
	})
}

func TestGetOrLoadEndsWithItsCall(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		loading, err := cluster.NewLoadingCache(n, "loading", cluster.Options[string]{})
		must(t, err)
		for _, c := range []*cluster.Cache[string]{loading, harness.Open(t, n, "plain", cluster.Options[string]{})} {
			var user atomic.Value // the router's variable
			var wasCanceled atomic.Bool
			user.Store("ann")
			profile := func(ctx context.Context) (string, error) {
				time.Sleep(time.Second)
				wasCanceled.Store(ctx.Err() != nil)
				return user.Load().(string), nil
			}
			request, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			_, err := c.GetOrLoad(request, "ann", profile)
			cancel()
			user.Store("bob")
			time.Sleep(2 * time.Second)
			if !errors.Is(err, context.DeadlineExceeded) || !wasCanceled.Load() {
				t.Errorf("%s: the call returns %v; its function was canceled: %t", c.Name(), err, wasCanceled.Load())
			}
			if got, err := c.GetOrLoad(t.Context(), "ann", func(context.Context) (string, error) { return "ann", nil }); got != "ann" {
				t.Errorf("%s: Ann's profile is %q, %v", c.Name(), got, err)
			}
		}
	})
}

// endedContexts returns the context of a client that has hung up, and that of a request that has timed out.
func endedContexts() []context.Context {
	hungUp, cancel := context.WithTimeout(context.Background(), time.Minute)
	cancel()
	timedOut, cancel := context.WithTimeout(context.Background(), -time.Second)
	cancel()
	return []context.Context{hungUp, timedOut}
}

func TestInvalidationWithAnEndedContextTakesEffect(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, tags := harness.StartNodes(t, 2, nil), func(string) []string { return []string{"t"} }
		shared := harness.OpenEach(t, nodes, "shared", cluster.Options[int]{KeyTags: tags})
		key := harness.Elsewhere(nodes[0], "shared")
		var own []*local.Cache[string, int]
		for _, n := range nodes {
			c, err := local.New(n, "local", local.Options[string, int]{KeyTags: tags})
			must(t, err)
			own = append(own, c)
		}
		version := 0
		query := func(context.Context) (int, error) { return version, nil }
		for name, invalidate := range map[string]func(context.Context) error{
			"shared Delete":      func(ctx context.Context) error { return shared[0].Delete(ctx, key) },
			"shared Delete many": func(ctx context.Context) error { return shared[0].Delete(ctx, key, "other") },
			"shared Remove":      func(ctx context.Context) error { return errorOf(shared[0].Remove(ctx, key)) },
			"shared Clear":       shared[0].Clear,
			"shared tags":        func(ctx context.Context) error { return shared[0].InvalidateTags(ctx, "t") },
			"shared Node.Delete": func(ctx context.Context) error { return nodes[0].Delete(ctx, "shared", key) },
			"local Delete":       func(ctx context.Context) error { return own[0].Delete(ctx, key) },
			"local Clear":        own[0].Clear,
			"local tags":         func(ctx context.Context) error { return own[0].InvalidateTags(ctx, "t") },
		} {
			read := shared[1].GetOrLoad
			if strings.HasPrefix(name, "local") {
				read = own[1].GetOrLoad
			}
			for _, ctx := range endedContexts() {
				must(t, errorOf(read(t.Context(), key, query)))
				version++
				must(t, invalidate(ctx))
				if got, err := read(t.Context(), key, query); got != version {
					t.Errorf("after the %s, a read returns %d, want %d: %v", name, got, version, err)
				}
			}
		}
	})
}

func TestLeaveWithAnEndedContextHandsOver(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 3, harness.Backups(-1))
		c := harness.OpenBytes(t, nodes[0], "c")
		keys := harness.FillCache(t, c, 300)
		for i, ctx := range endedContexts() {
			must(t, nodes[1+i].Leave(ctx))
			harness.CheckAll(t, c, keys)
		}
	})
}
