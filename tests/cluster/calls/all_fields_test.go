//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

type (
	accountV1 struct{ Name string }
	accountV2 struct {
		Name string
		Hash string `json:"-"`
	}
)

// release is one version of an application. Its database has the same row under every key.
type release[V comparable] struct {
	*cluster.Cache[V]
	loads atomic.Int64
	down  atomic.Bool
}

var errDatabaseDown = errors.New("the database is down")

func deployRelease[V comparable](t *harness.Bubble, n *cluster.Node, codec cluster.Codec[V], row V) *release[V] {
	r := new(release[V])
	r.Cache = openAccounts(t, n, cluster.Options[V]{Codec: codec, Load: func(context.Context, string) (V, error) {
		if r.down.Load() {
			return *new(V), errDatabaseDown
		}
		r.loads.Add(1)
		return row, nil
	}})
	return r
}

func openAccounts[V any](t *harness.Bubble, n *cluster.Node, o cluster.Options[V]) *cluster.Cache[V] {
	return harness.Open(t, n, "accounts", o)
}

// expect reads one key with each kind of call, twice, and checks how often each key was loaded for that.
func (r *release[V]) expect(t *harness.Bubble, want V, loadsPerKey int64) {
	t.Helper()
	ctx := context.Background()
	for range 2 {
		got, getErr := r.Get(ctx, "get")
		many, manyErr := r.GetMany(ctx, []string{"many"})
		item, readErr := r.Read(ctx, "read")
		updated, updateErr := r.Update(ctx, "update", func(v V, _ bool) (V, error) { return v, nil })
		err := errors.Join(getErr, manyErr, readErr, updateErr)
		if all := [...]V{got, many["many"], item.Value, updated}; err != nil || all != [...]V{want, want, want, want} {
			t.Fatalf("got %v, %v, want %v", all, err, want)
		}
	}
	if loads := r.loads.Swap(0); loads != 4*loadsPerKey {
		t.Fatalf("%d loads, want %d", loads, 4*loadsPerKey)
	}
}

func TestAllFieldsSwitchAndRollback(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, row := harness.StartNodes(t, 2, nil), accountV2{"Ada", "hash"}
		withJSON := deployRelease(t, nodes[0], cluster.JSON[accountV2](), row)
		withAll := deployRelease(t, nodes[1], cluster.AllFields[accountV2](), row)
		for range 2 {
			withJSON.expect(t, accountV2{Name: "Ada"}, 1)
			withAll.expect(t, row, 1)
		}
	})
}

func TestAllFieldsStoresStringsAsTheyAre(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		deployRelease(t, nodes[0], cluster.AllFields[string](), "Ada").expect(t, "Ada", 1)
		deployRelease(t, nodes[1], nil, "Ada").expect(t, "Ada", 0)
	})
}

func TestAllFieldsLoadsANewField(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes, row := context.Background(), harness.StartNodes(t, 2, nil), accountV2{"Ada", "hash"}
		older := deployRelease(t, nodes[0], cluster.AllFields[accountV1](), accountV1{"Ada"})
		newer := deployRelease(t, nodes[1], cluster.AllFields[accountV2](), row)
		older.expect(t, accountV1{"Ada"}, 1)

		for item, err := range newer.Watch(ctx, "get") {
			if !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("a watcher got %v, %v", item.Value, err)
			}
			break
		}
		noLoader := openAccounts(t, nodes[1], cluster.Options[accountV2]{Codec: cluster.AllFields[accountV2]()})
		if got, err := noLoader.Get(ctx, "get"); got != (accountV2{Name: "Ada"}) || err != nil {
			t.Errorf("without a loader: %v, %v", got, err)
		}
		newer.down.Store(true)
		if got, err := newer.Get(ctx, "get"); !errors.Is(err, errDatabaseDown) {
			t.Errorf("without the database: %v, %v", got, err)
		}
		newer.down.Store(false)

		newer.expect(t, row, 1)
		older.expect(t, accountV1{"Ada"}, 0)
		if got, err := newer.Get(ctx, "update"); got != row || err != nil {
			t.Errorf("after an Update of the older release: %v, %v", got, err)
		}
	})
}

func TestAllFieldsStoresNoPartOfAValue(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		type private struct{ Name, hash string }
		ctx, row := context.Background(), private{"Ada", "secret"}
		r := deployRelease(t, harness.StartNodes(t, 1, nil)[0], cluster.AllFields[private](), row)
		if got, err := r.Get(ctx, "ada"); got != row || err != nil || r.Stats().NotStored != 1 {
			t.Errorf("got %v, %v, and %d not stored", got, err, r.Stats().NotStored)
		}
		if err := r.Set(ctx, "ada", row); err == nil || !strings.Contains(err.Error(), "field hash") {
			t.Errorf("Set: %v", err)
		}
	})
}

// amount is like the numeric that pgx puts into an any.
type amount struct{ Cents int }

func (a amount) String() string { return fmt.Sprint(a.Cents) }

func TestAllFieldsLearnsATypeFromItsLoader(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		type invoice struct{ Total any }
		nodes, row := harness.StartNodes(t, 2, nil), invoice{amount{150}}
		first := deployRelease(t, nodes[0], cluster.AllFields[invoice](), row)
		second := deployRelease(t, nodes[1], cluster.AllFields[invoice](), row)
		for _, key := range []string{"a", "b", "c", "a"} {
			for _, r := range []*release[invoice]{first, second} {
				if got, err := r.Get(t.Context(), key); got != row || err != nil {
					t.Fatalf("got %v, %v", got, err)
				}
			}
		}
		if a, b := first.Stats(), second.Stats(); a.Loads != 3 || b.Loads != 1 || a.NotStored+b.NotStored+b.Undecodable != 0 {
			t.Errorf("want a load for each key, one more to learn the type, and no trouble:\n%+v\n%+v", a, b)
		}
		if err := first.Set(t.Context(), "d", row); err == nil {
			t.Error("Set has stored a value that no loader could bring back")
		}
	})
}

func TestAllFieldsDeployLoadsOnlyWhatMayBeNull(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		type (
			before struct{ Url, Note string }
			after  struct {
				URL  string
				Note *string
			}
		)
		nodes := harness.StartNodes(t, 2, nil)
		older := deployRelease(t, nodes[0], cluster.AllFields[before](), before{Url: "/a"})
		newer := deployRelease(t, nodes[1], cluster.AllFields[after](), after{URL: "/a"})
		older.expect(t, before{Url: "/a"}, 1)
		newer.expect(t, after{URL: "/a"}, 1)
		older.expect(t, before{Url: "/a"}, 0)
	})
}
