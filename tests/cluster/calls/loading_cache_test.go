package calls

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func mustOpenLoading[V any](t *harness.Bubble, n *cluster.Node, name string, o cluster.Options[V]) *cluster.Cache[V] {
	t.Helper()
	c, err := cluster.NewLoadingCache(n, name, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func returns[V any](v V) func(context.Context, string) (V, error) {
	return func(context.Context, string) (V, error) { return v, nil }
}

func TestLoadingCacheHidesTheCallersValues(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		type transaction struct{}
		n := harness.StartNodes(t, 1, nil)[0]
		request := context.WithValue(t.Context(), transaction{}, 1)
		sees := func(ctx context.Context, _ string) (bool, error) { return ctx.Value(transaction{}) != nil, nil }
		o := cluster.Options[bool]{Load: sees}
		if seen, err := mustOpenLoading(t, n, "default", o).Get(request, "k"); seen || err != nil {
			t.Errorf("by default the loader sees the transaction: %t, %v", seen, err)
		}
		o.LoadContext = func(ctx context.Context) context.Context { return ctx }
		if seen, err := mustOpenLoading(t, n, "own", o).Get(request, "k"); !seen || err != nil {
			t.Errorf("with its own LoadContext the loader sees the transaction: %t, %v", seen, err)
		}
	})
}

// A loader runs within its call if it may use the request's memory. LoadContext must decide what it sees there too.
func TestNoLoadOrRefreshSeesTheCallersTransaction(t *testing.T) {
	type transaction struct{}
	hide := func(ctx context.Context) context.Context { return context.WithValue(ctx, transaction{}, nil) }
	for name, row := range map[string]struct {
		request     context.Context
		loadContext func(context.Context) context.Context
		tenant      any // that the loader sees
	}{
		"a plain request":                 {context.Background(), nil, nil},
		"a recycled request":              {requestOf("shop"), nil, nil},
		"a LoadContext with that request": {requestOf("shop"), hide, "shop"},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				var runs atomic.Int64
				load := func(ctx context.Context, call string) (int64, error) {
					tx, tenant := ctx.Value(transaction{}), ctx.Value(tenantKey{})
					if tx != nil || tenant != row.tenant {
						t.Errorf("the loader of a %s sees transaction %v and tenant %v, want none and %v", call, tx, tenant, row.tenant)
					}
					return runs.Add(1), nil
				}
				o := cluster.Options[int64]{Load: load, LoadContext: row.loadContext, Fresh: time.Second}
				c := mustOpenLoading(t, harness.StartNodes(t, 1, nil)[0], "rows", o)
				request := context.WithValue(row.request, transaction{}, "open")
				for _, step := range []string{"miss", "refresh"} {
					_, errOne := c.Get(request, "Get")
					_, errMany := c.GetMany(request, []string{"GetMany"})
					_, errOwn := c.GetOrLoad(request, "k", func(ctx context.Context) (int64, error) { return load(ctx, "GetOrLoad") })
					time.Sleep(2 * o.Fresh)
					if n, err := runs.Swap(0), errors.Join(errOne, errMany, errOwn); n != 3 || err != nil {
						t.Errorf("%s: three calls have run %d loaders: %v", step, n, err)
					}
				}
			})
		})
	}
}

func TestFaultyLoadContextRevealsNoTransaction(t *testing.T) {
	type transaction struct{}
	for name, panics := range map[string]bool{"returns nil": false, "panics": true} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				load := func(ctx context.Context, call string) (int, error) {
					if tx := ctx.Value(transaction{}); tx != nil {
						t.Errorf("the loader of a %s sees the transaction", call)
					}
					return 1, nil
				}
				o := cluster.Options[int]{Load: load, Fresh: time.Minute}
				o.LoadContext = func(ctx context.Context) context.Context {
					if panics && ctx.Value(transaction{}) != nil {
						panic("no tenant")
					}
					return nil
				}
				c := mustOpenLoading(t, harness.StartNodes(t, 1, nil)[0], "rows", o)
				readAll := func(ctx context.Context) []error {
					_, errOne := c.Get(ctx, "Get")
					_, errMany := c.GetMany(ctx, []string{"GetMany"})
					_, errOwn := c.GetOrLoad(ctx, "k", func(ctx context.Context) (int, error) { return load(ctx, "GetOrLoad") })
					time.Sleep(2 * o.Fresh)
					return []error{errOne, errMany, errOwn}
				}
				request := context.WithValue(t.Context(), transaction{}, "open")
				for _, err := range readAll(request) {
					if (err != nil) != panics || panics && !strings.Contains(err.Error(), "LoadContext panicked") {
						t.Errorf("a miss returns %v", err)
					}
				}
				if err := errors.Join(readAll(t.Context())...); err != nil {
					t.Errorf("the next caller gets %v", err)
				}
				if err := errors.Join(readAll(request)...); err != nil {
					t.Errorf("a read that starts a refresh returns %v", err)
				}
				want := uint64(0)
				if panics {
					want = 6 // three misses and three refreshes
				}
				if got := c.Stats().LoadFailures; got != want {
					t.Errorf("%d loads have failed, want %d", got, want)
				}
			})
		})
	}
}

// Its context is clean, but the function itself may use the request.
func TestGetOrLoadEndsWithARecycledRequest(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := mustOpenLoading(t, harness.StartNodes(t, 1, nil)[0], "rows", cluster.Options[string]{Load: returns("row")})
		request, cancel := context.WithTimeout(requestOf("shop"), time.Second)
		defer cancel()
		var ended atomic.Bool
		_, err := c.GetOrLoad(request, "k", func(ctx context.Context) (string, error) {
			<-ctx.Done()
			ended.Store(true)
			return "of the next request", nil
		})
		if !errors.Is(err, context.DeadlineExceeded) || !ended.Load() {
			t.Errorf("the call returns %v, and its function has ended: %t", err, ended.Load())
		}
		if v, err := c.Get(t.Context(), "k"); v != "row" || err != nil {
			t.Errorf("the next read gets %q, %v", v, err)
		}
	})
}

func TestLoadingCacheKeepsValuesAndMissesFor(t *testing.T) {
	type options = cluster.Options[int]
	const forever = 0
	twoHours := func(string, int) time.Duration { return 2 * time.Hour }
	for name, c := range map[string]struct {
		o           options
		value, miss time.Duration
	}{
		"defaults":        {options{}, local.DefaultTTL, local.DefaultNegativeTTL},
		"short TTL":       {options{TTL: 10 * time.Second}, 10 * time.Second, 10 * time.Second},
		"own NegativeTTL": {options{TTL: 10 * time.Second, NegativeTTL: 20 * time.Second}, 10 * time.Second, 20 * time.Second},
		"TTLOf":           {options{TTLOf: twoHours}, 2 * time.Hour, time.Minute},
		"Fresh":           {options{Fresh: time.Minute}, time.Hour, time.Minute},
		"long Fresh":      {options{Fresh: time.Hour}, 2 * time.Hour, time.Minute},
		"short Fresh":     {options{TTL: 30 * time.Second, Fresh: 10 * time.Second}, 30 * time.Second, 10 * time.Second},
		"Fresh is off":    {options{Fresh: -1}, time.Hour, time.Minute},
		"TTL is off":      {options{TTL: -1}, forever, time.Minute},
		"misses are off":  {options{NegativeTTL: -1}, time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				var misses atomic.Int64
				c.o.Load = func(_ context.Context, key string) (int, error) {
					if key == "missing" {
						misses.Add(1)
						return 0, fmt.Errorf("a query: %w", sql.ErrNoRows)
					}
					return 1, nil
				}
				cache := mustOpenLoading(t, harness.StartNodes(t, 1, nil)[0], "c", c.o)
				item, err := cache.Read(t.Context(), "present")
				life := max(time.Until(item.Expires), forever)
				if err != nil || life > c.value || life < c.value*9/10 {
					t.Errorf("a value lives for %v, want %v: %v", life, c.value, err)
				}
				wantQueries := func(after time.Duration, want int64) {
					t.Helper()
					time.Sleep(after)
					if _, err := cache.Get(t.Context(), "missing"); !cluster.IsMiss(err) || errors.Is(err, sql.ErrNoRows) || misses.Load() != want {
						t.Errorf("got %v after %d queries, want ErrNotFound after %d", err, misses.Load(), want)
					}
				}
				wantQueries(0, 1)
				if c.miss > 0 {
					wantQueries(c.miss*8/10, 1)
				}
				wantQueries(c.miss*3/10, 2)
			})
		})
	}
}

func TestLoadingCacheLimitsACommit(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		var limit time.Duration
		commit := func(ctx context.Context) error {
			deadline, _ := ctx.Deadline()
			limit = time.Until(deadline)
			return nil
		}
		err := mustOpenLoading(t, n, "on", cluster.Options[int]{Load: returns(1)}).Change(t.Context(), commit, "k")
		if err != nil || limit != local.DefaultChangeTimeout {
			t.Errorf("the commit has %v, want %v: %v", limit, local.DefaultChangeTimeout, err)
		}
		err = mustOpenLoading(t, n, "off", cluster.Options[int]{Load: returns(1), ChangeTimeout: -1}).Change(t.Context(), commit, "k")
		if !errors.Is(err, cluster.ErrCommitNotRun) {
			t.Errorf("without a ChangeTimeout, Change returns %v", err)
		}
	})
}

// A LoadMany that stops at its first missing row must not make the other rows missing.
func TestNoRowsIsAMissOnlyForOneKey(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		one := func(context.Context) (int, error) { return 0, sql.ErrNoRows }
		o := cluster.Options[int]{LoadMany: func(context.Context, []string) (map[string]int, error) { return nil, sql.ErrNoRows }}
		c := mustOpenLoading(t, n, "loading", o)
		if _, err := c.GetMany(t.Context(), []string{"a", "b"}); !errors.Is(err, sql.ErrNoRows) {
			t.Errorf("GetMany returns %v, want the loader's error", err)
		}
		if _, err := c.GetOrLoad(t.Context(), "c", one); !cluster.IsMiss(err) {
			t.Errorf("GetOrLoad returns %v, want a miss", err)
		}
		plain := harness.OpenEach(t, []*cluster.Node{n}, "plain", o)[0]
		if _, err := plain.GetOrLoad(t.Context(), "c", one); !errors.Is(err, sql.ErrNoRows) {
			t.Errorf("with NewCache, GetOrLoad returns %v, want the loader's error", err)
		}
	})
}

func TestLoadingCacheStoresTextAsItIs(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 1, nil)
		_, textErr := mustOpenLoading(t, nodes[0], "text", cluster.Options[string]{Load: returns("tea")}).Get(t.Context(), "k")
		_, bytesErr := mustOpenLoading(t, nodes[0], "bytes", cluster.Options[[]byte]{Load: returns([]byte("tea"))}).Get(t.Context(), "k")
		if err := errors.Join(textErr, bytesErr); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"text", "bytes"} {
			if stored, err := harness.OpenEach(t, nodes, name, cluster.Options[[]byte]{})[0].Get(t.Context(), "k"); string(stored) != "tea" {
				t.Errorf("%s has %q, %v", name, stored, err)
			}
		}
	})
}

type hiddenCents struct{ cents byte }

type marshaledCents struct{ cents byte }

func (m marshaledCents) MarshalBinary() ([]byte, error) { return []byte{m.cents}, nil }

func (m *marshaledCents) UnmarshalBinary(b []byte) error {
	m.cents = b[0]
	return nil
}

type centsCodec struct{}

func (centsCodec) Append(dst []byte, v hiddenCents) ([]byte, error) { return append(dst, v.cents), nil }

func (centsCodec) Decode(b []byte) (hiddenCents, error) { return hiddenCents{b[0]}, nil }

func wantRefused[V any](t *harness.Bubble, n *cluster.Node, o cluster.Options[V], want string) {
	t.Helper()
	if _, err := cluster.NewLoadingCache(n, "refused", o); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func wantTypeRefused[V any](t *harness.Bubble, n *cluster.Node, want string) {
	t.Helper()
	wantRefused(t, n, cluster.Options[V]{Load: returns(*new(V))}, want)
}

func wantKept[V any](t *harness.Bubble, n *cluster.Node, v V, codec cluster.Codec[V]) {
	t.Helper()
	c := mustOpenLoading(t, n, fmt.Sprintf("%T", v), cluster.Options[V]{Load: returns(v), Codec: codec})
	for range 2 {
		if got, err := c.Get(t.Context(), "k"); err != nil || !reflect.DeepEqual(got, v) || c.Stats().Loads != 1 {
			t.Errorf("a %T comes back as %v, %v, after %d loads", v, got, err, c.Stats().Loads)
		}
	}
}

func TestLoadingCacheRefusesWhatCannotWork(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		wantRefused(t, nil, cluster.Options[int]{Load: returns(1)}, "NewLoadingCache needs a node")
		wantRefused(t, n, cluster.Options[int]{Load: returns(1), LoadTimeout: -1}, "LoadTimeout")
		_, err := cluster.NewLoadingCache(n, "kept", cluster.Options[int]{Load: returns(1), NeverEvict: true})
		if err == nil || !strings.HasSuffix(err.Error(), "cannot have a loader") {
			t.Errorf("NeverEvict is refused with %v, want an error that blames only the loader", err)
		}

		type signal struct {
			ID    int
			Phase complex128
		}
		wantTypeRefused[hiddenCents](t, n, "Export its fields, or give it MarshalBinary and UnmarshalBinary, or use package local")
		wantTypeRefused[[]*hiddenCents](t, n, "no exported field")
		wantTypeRefused[map[string]hiddenCents](t, n, "no exported field")
		wantTypeRefused[map[hiddenCents]string](t, n, "no exported field")
		wantTypeRefused[hiddenCents](t, n, "Options.Codec")
		wantTypeRefused[struct{ Price hiddenCents }](t, n, "field Price is")
		wantTypeRefused[*signal](t, n, "field Phase is a complex128")
		wantTypeRefused[func()](t, n, "no encoding")
		wantTypeRefused[chan int](t, n, "no encoding")
		wantRefused(t, n, cluster.Options[hiddenCents]{Load: returns(hiddenCents{}), Codec: cluster.AllFields[hiddenCents]()}, "no exported field")
	})
}

func TestLoadingCacheKeepsCuredAndUnusualTypes(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		wantKept(t, n, struct{ Cents byte }{7}, nil)
		wantKept(t, n, marshaledCents{7}, nil)
		wantKept[hiddenCents](t, n, hiddenCents{7}, centsCodec{})

		type tree struct{ Children []tree }
		type row struct {
			sync.Mutex
			OnSave func()
			Hash   string `json:"-"`
		}
		wantKept(t, n, tree{[]tree{{}}}, nil)
		wantKept(t, n, &row{Hash: "x"}, nil)
		wantKept(t, n, map[string]struct{}{"a": {}}, nil)
		wantKept(t, n, big.NewInt(7), nil)
		wantKept[any](t, n, 7, nil)
	})
}
