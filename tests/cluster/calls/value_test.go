//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// priceV1 and priceV2 are one type before and after a deploy that renames a field.
type (
	priceV1 struct{ Name, Price string }
	priceV2 struct{ Name, PriceCents string }
)

// oldPrices lets the first of two nodes store prices of version 1. It returns the second node, its
// log, and the keys. Both nodes own some of these.
func oldPrices(t *harness.Bubble) (*cluster.Cache[priceV1], *cluster.Node, *harness.NodeLog, []string) {
	log := new(harness.NodeLog)
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Logger = log.Logger() })
	old := harness.Open(t, nodes[0], "prices", cluster.Options[priceV1]{})
	var keys []string
	for i := range 20 {
		keys = append(keys, fmt.Sprint("secret", i))
		if err := old.Set(t.Context(), keys[i], priceV1{"secret", "1001"}); err != nil {
			t.Fatal(err)
		}
	}
	return old, nodes[1], log, keys
}

func TestMismatchIsCounted(t *testing.T) { harness.Virtual(t, testMismatchIsCounted) }

func testMismatchIsCounted(t *harness.Bubble) {
	_, n, log, keys := oldPrices(t)
	c := harness.Open(t, n, "prices", cluster.Options[priceV2]{})
	for _, key := range keys {
		for range 3 {
			if v, err := c.Get(t.Context(), key); !cluster.IsMiss(err) || v != (priceV2{}) {
				t.Fatalf("got %v, %v, want a miss", v, err)
			}
		}
	}
	if s := c.Stats(); s.Mismatched != 60 || s.Undecodable != 0 {
		t.Errorf("%d mismatched and %d undecodable, want 60 and 0", s.Mismatched, s.Undecodable)
	}
	if log.Count("secret") != 0 {
		t.Errorf("the log has a key or a value:\n%s", log)
	}
	for _, key := range keys {
		v, err := c.GetOrLoad(t.Context(), key, func(context.Context) (priceV2, error) { return priceV2{PriceCents: "5"}, nil })
		if again, _ := c.Get(t.Context(), key); err != nil || v.PriceCents != "5" || again != v {
			t.Fatalf("GetOrLoad: %v, %v, and then %v", v, err, again)
		}
	}
}

func TestRenamedFieldIsAMissThatUpdateKeeps(t *testing.T) {
	for name, codecs := range map[string]struct {
		old  cluster.Codec[priceV1]
		next cluster.Codec[priceV2]
	}{
		"default":   {},
		"JSON":      {cluster.JSON[priceV1](), cluster.JSON[priceV2]()},
		"AllFields": {cluster.AllFields[priceV1](), cluster.AllFields[priceV2]()},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
				old := harness.Open(t, nodes[0], "prices", cluster.Options[priceV1]{Codec: codecs.old})
				c := harness.Open(t, nodes[1], "prices", cluster.Options[priceV2]{Codec: codecs.next})
				for _, isOwned := range []bool{true, false} {
					key, stored := harness.OwnedKey(nodes[1], "prices", isOwned), priceV1{"tea", "1001"}
					if err := old.Set(ctx, key, stored); err != nil {
						t.Fatal(err)
					}
					if v, err := c.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) || v != (priceV2{}) {
						t.Errorf("Get: %v, %v", v, err)
					}
					if got, err := c.GetMany(ctx, []string{key}); len(got) != 0 || err != nil {
						t.Errorf("GetMany: %v, %v", got, err)
					}
					_, errUpdate := c.Update(ctx, key, func(old priceV2, _ bool) (priceV2, error) { return old, nil })
					errEdit := c.Edit(ctx, key, func(*cluster.Entry[priceV2]) (bool, error) { return true, nil })
					for _, err := range []error{errUpdate, errEdit} {
						if err == nil || cluster.IsMiss(err) || !strings.Contains(err.Error(), "PriceCents") {
							t.Errorf("got %v, want an error that names the field", err)
						}
					}
					if v, err := old.Get(ctx, key); v != stored {
						t.Errorf("the old release reads %v, %v", v, err)
					}
					if err := c.Delete(ctx, key); err != nil {
						t.Fatal(err)
					}
					if _, err := c.Update(ctx, key, func(old priceV2, _ bool) (priceV2, error) { return old, nil }); err != nil {
						t.Errorf("Update after a Delete: %v", err)
					}
				}
			})
		})
	}
}

// One deploy has removed Fax, and a later one adds Phone. Nobody has written the value in between.
func TestFieldThatIsAddedAfterARemoval(t *testing.T) {
	type first struct{ Name, Fax string }
	type plain struct{ Name, Phone string }
	type omitting struct {
		Name  string
		Phone string `json:",omitzero"`
	}
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes := t.Context(), harness.StartNodes(t, 3, nil)
		if err := harness.Open(t, nodes[0], "users", cluster.Options[first]{}).Set(ctx, "ada", first{"Ada", "1"}); err != nil {
			t.Fatal(err)
		}
		_, err := harness.Open(t, nodes[1], "users", cluster.Options[plain]{}).Update(ctx, "ada", func(old plain, _ bool) (plain, error) { return old, nil })
		if err == nil || !strings.Contains(err.Error(), "omitzero") {
			t.Errorf("got %v, want an error that names omitzero", err)
		}
		c := harness.Open(t, nodes[2], "users", cluster.Options[omitting]{})
		if got, err := c.Get(ctx, "ada"); got != (omitting{Name: "Ada"}) || err != nil {
			t.Errorf("with omitzero, Get returns %v, %v", got, err)
		}
		got, err := c.Update(ctx, "ada", func(old omitting, _ bool) (omitting, error) { return omitting{old.Name, "2"}, nil })
		if got != (omitting{"Ada", "2"}) || err != nil {
			t.Errorf("with omitzero, Update returns %v, %v", got, err)
		}
	})
}

func TestMismatchIsLoadedAnew(t *testing.T) { harness.Virtual(t, testMismatchIsLoadedAnew) }

func testMismatchIsLoadedAnew(t *harness.Bubble) {
	_, n, _, keys := oldPrices(t)
	var runs atomic.Int64
	c := harness.Open(t, n, "prices", cluster.Options[priceV2]{LoadMany: func(_ context.Context, keys []string) (map[string]priceV2, error) {
		runs.Add(1)
		values := make(map[string]priceV2)
		for _, key := range keys {
			values[key] = priceV2{key, "5"}
		}
		delete(values, "secret19")
		return values, nil
	}})
	if v, err := c.Get(t.Context(), keys[0]); err != nil || v.PriceCents != "5" {
		t.Errorf("Get: %v, %v", v, err)
	}
	v, err := c.Update(t.Context(), keys[1], func(old priceV2, _ bool) (priceV2, error) { return priceV2{old.Name, old.PriceCents + "0"}, nil })
	if err != nil || v.PriceCents != "50" {
		t.Errorf("Update: %v, %v", v, err)
	}
	for _, keys := range [][]string{keys[2:], keys[2:19]} {
		got, err := c.GetMany(t.Context(), keys)
		if err != nil || len(got) != 17 || runs.Load() != 3 {
			t.Fatalf("GetMany: %d values, %v, after %d runs of the loader, want 17 after 3", len(got), err, runs.Load())
		}
		for key, v := range got {
			if v != (priceV2{key, "5"}) {
				t.Errorf("GetMany: %v", v)
			}
		}
	}
}

// A replica of the old version wins the race to replace a value. The caller still gets a value of
// its own version, with one run of its loader.
func TestReloadLosesToOldVersion(t *testing.T) { harness.Virtual(t, testReloadLosesToOldVersion) }

func testReloadLosesToOldVersion(t *harness.Bubble) {
	old, n, _, keys := oldPrices(t)
	if err := harness.OpenBytes(t, n, "prices").Set(t.Context(), keys[0], []byte(`{"Cost":1}`)); err != nil {
		t.Fatal(err)
	}
	finish := make(chan struct{})
	go old.GetOrLoad(t.Context(), keys[0], func(context.Context) (priceV1, error) {
		<-finish
		return priceV1{Price: "1"}, nil
	})
	harness.Eventually(t, "the old version loads", func() bool { return old.Stats().Loads == 1 })
	c := harness.Open(t, n, "prices", cluster.Options[priceV2]{Load: func(context.Context, string) (priceV2, error) { return priceV2{PriceCents: "5"}, nil }})
	go func() {
		defer close(finish)
		harness.Eventually(t, "the new version reads", func() bool { return c.Stats().Mismatched == 1 })
		synctest.Wait()
	}()
	v, err := c.Get(t.Context(), keys[0])
	if s := c.Stats(); err != nil || v.PriceCents != "5" || s.Loads != 1 || s.Mismatched != 2 {
		t.Errorf("got %v, %v after %d loads and %d mismatches, want 1 and 2", v, err, s.Loads, s.Mismatched)
	}
}

// readsAlike stores v by Set and by a loader. Every reader on both nodes must get want.
func readsAlike[V any](t *harness.Bubble, nodes []*cluster.Node, v, want V) {
	t.Helper()
	name := reflect.TypeFor[V]().String()
	load := cluster.Options[V]{Load: func(context.Context, string) (V, error) { return v, nil }}
	caches := []*cluster.Cache[V]{harness.Open(t, nodes[0], name, load), harness.Open(t, nodes[1], name, cluster.Options[V]{})}
	if err := caches[0].Set(t.Context(), "set", v); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"set", "loaded"} {
		for i := range 4 {
			if got, err := caches[i%2].Get(t.Context(), key); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("read %d of %s: %#v, %v, want %#v", i, key, got, err, want)
			}
		}
	}
}

func TestValuesComeBack(t *testing.T) { harness.Virtual(t, testValuesComeBack) }

func testValuesComeBack(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	type money struct{ Cents big.Int }
	readsAlike(t, nodes, money{*big.NewInt(1001)}, money{*big.NewInt(1001)})
	readsAlike(t, nodes, *big.NewInt(7), *big.NewInt(7))
	readsAlike(t, nodes, map[string]any{"id": int64(9007199254740993), "stock": 3}, map[string]any{"id": int64(9007199254740993), "stock": 3.0})

	c := harness.Open(t, nodes[0], "stringers", cluster.Options[fmt.Stringer]{})
	if err := c.Set(t.Context(), "k", big.NewInt(1001)); err == nil || !strings.Contains(err.Error(), "interface type fmt.Stringer") {
		t.Errorf("Set of a fmt.Stringer: %v", err)
	}
	v, err := c.GetOrLoad(t.Context(), "k", func(context.Context) (fmt.Stringer, error) { return big.NewInt(1001), nil })
	if s := c.Stats(); err != nil || v.String() != "1001" || s.NotStored != 2 || s.Undecodable != 0 {
		t.Errorf("a loaded fmt.Stringer: %v, %v; %d not stored and %d undecodable, want 2 and 0", v, err, s.NotStored, s.Undecodable)
	}
}

// randomValue returns a value that a round trip through JSON may change.
func randomValue(r *rand.Rand, depth int) any {
	switch kind := r.IntN(9); {
	case depth == 0 || kind < 3:
		leaves := []any{nil, r.IntN(9), r.Int64(), r.Uint64(), r.Float32(), "a\xff", []byte{1}, *big.NewInt(r.Int64()), time.Unix(r.Int64N(1e9), 0)}
		return leaves[r.IntN(len(leaves))]
	case kind < 5:
		return []any{randomValue(r, depth-1), randomValue(r, depth-1)}
	case kind < 7:
		return map[int]any{r.IntN(9): randomValue(r, depth-1)}
	}
	return struct{ Kept, lost any }{randomValue(r, depth-1), 1}
}

// Every way to read returns the same value, on every node. The property test of package jsonvalue
// shows which value that is.
func TestAllReadersGetTheSame(t *testing.T) { harness.Virtual(t, testAllReadersGetTheSame) }

func testAllReadersGetTheSame(t *harness.Bubble) {
	ctx, nodes := t.Context(), harness.StartNodes(t, 2, nil)
	var v any
	load := func(context.Context) (any, error) { return v, nil }
	c := harness.Open(t, nodes[0], "c", cluster.Options[any]{Codec: cluster.JSON[any](), Load: func(ctx context.Context, _ string) (any, error) { return load(ctx) }})
	other := harness.Open(t, nodes[1], "c", cluster.Options[any]{Codec: cluster.JSON[any]()})
	for seed := range uint64(100) {
		v = randomValue(rand.New(rand.NewPCG(seed, 0)), 3)
		key := func(way string) string { return fmt.Sprint(way, seed) }
		if err := c.Set(ctx, key("Set"), v); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		want, _ := other.Get(ctx, key("Set"))
		check := func(way string, got any, err error) {
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, %s: %#v, %v, want %#v", seed, way, got, err, want)
			}
		}
		for way, read := range map[string]func(key string) (any, error){
			"Set":       func(key string) (any, error) { return c.Get(ctx, key) },
			"Get":       func(key string) (any, error) { return c.Get(ctx, key) },
			"GetOrLoad": func(key string) (any, error) { return other.GetOrLoad(ctx, key, load) },
			"GetMany": func(key string) (any, error) {
				values, err := c.GetMany(ctx, []string{key})
				return values[key], err
			},
			"Update": func(key string) (seen any, err error) {
				_, err = c.Update(ctx, key, func(old any, _ bool) (any, error) { seen = old; return old, nil })
				return seen, err
			},
		} {
			for range 2 {
				got, err := read(key(way))
				check(way, got, err)
				got, err = other.Get(ctx, key(way))
				check("Get after "+way, got, err)
			}
		}
	}
}
