//go:build long

package typedcache_test

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

type user struct {
	Name  string
	Roles []string
}

// jsonCodec is a codec of the application.
type jsonCodec[V any] struct{}

func (jsonCodec[V]) Append(dst []byte, v V) ([]byte, error) {
	b, err := json.Marshal(v)
	return append(dst, b...), err
}

func (jsonCodec[V]) Decode(b []byte) (v V, err error) {
	err = json.Unmarshal(b, &v)
	return v, err
}

// countingCodec counts how often it decodes.
type countingCodec struct {
	jsonCodec[user]
	decoded *atomic.Int64
}

func (c countingCodec) Decode(b []byte) (user, error) {
	c.decoded.Add(1)
	return c.jsonCodec.Decode(b)
}

// A cache refuses a type of which JSON would keep nothing, unless it has a codec.
func TestTypesWithoutJSON(t *testing.T) {
	type hidden struct{ _ string }
	n := harness.StartNode(t, "solo", nil, nil)
	for _, c := range []struct {
		err  error
		want string // what the error says; empty for none
	}{
		{opens[func()](n), "func()"},
		{opens[chan int](n), "chan int"},
		{opens[complex128](n), "complex128"},
		{opens[hidden](n), "typedcache_test.hidden"},
		{opens[*hidden](n), "*typedcache_test.hidden"},
		{opens[struct{}](n), ""},
		{opens[struct{ user }](n), ""},
		{opens[time.Time](n), ""}, // writes itself
		{opens[*user](n), ""},
		{opens[any](n), ""},
		{opens[map[string]int](n), ""},
	} {
		switch {
		case c.want == "" && c.err != nil:
			t.Error(c.err)
		case c.want != "" && (c.err == nil || !strings.Contains(c.err.Error(), c.want) || !strings.Contains(c.err.Error(), "set Options.Codec")):
			t.Errorf("%s: error %v", c.want, c.err)
		}
	}
	if _, err := cluster.NewCache(n, "hidden", cluster.Options[hidden]{Codec: jsonCodec[hidden]{}}); err != nil {
		t.Errorf("with a codec: %v", err)
	}
}

// opens returns the error of opening a cache of values of type V without a codec.
func opens[V any](n *cluster.Node) error {
	_, err := cluster.NewCache(n, reflect.TypeFor[V]().String(), cluster.Options[V]{})
	return err
}

// A hit does not decode again, wherever the bytes are.
func TestDecodedOnce(t *testing.T) { harness.Virtual(t, testDecodedOnce) }

func testDecodedOnce(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, nil)
	for i, n := range nodes {
		var decoded atomic.Int64
		c := harness.Open(t, n, "users", cluster.Options[user]{Codec: countingCodec{decoded: &decoded}, Clone: harness.Sharing[user]})
		for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
			if i == 0 {
				if err := c.Set(ctx, key, user{Name: key}); err != nil {
					t.Fatal(err)
				}
			}
			for range 5 {
				if u, err := c.Get(ctx, key); err != nil || u.Name != key {
					t.Fatalf("%+v, %v", u, err)
				}
			}
			// A remote get decodes what came, and the near copy once more at most.
			if d := decoded.Swap(0); d > 2 {
				t.Errorf("%s on %s: decoded %d times for 5 gets", key, n.Name(), d)
			}
		}
	}
}

func TestClone(t *testing.T) { harness.Virtual(t, testClone) }

func testClone(t *harness.Bubble) {
	ctx := context.Background()
	n := harness.StartNode(t, "solo", nil, nil)
	clone := func(u user) user { return user{Name: u.Name, Roles: slices.Clone(u.Roles)} }
	c := harness.Open(t, n, "users", cluster.Options[user]{Clone: clone})
	given := user{Name: "Ada", Roles: []string{"admin"}}
	if err := c.Set(ctx, "k", given); err != nil {
		t.Fatal(err)
	}
	given.Roles[0] = "changed after Set"
	for range 3 {
		u, err := c.Get(ctx, "k")
		if err != nil || u.Roles[0] != "admin" {
			t.Fatalf("%+v, %v", u, err)
		}
		u.Roles[0] = "changed by a caller"
	}
}

func TestValuesThatDoNotDecode(t *testing.T) { harness.Virtual(t, testValuesThatDoNotDecode) }

func testValuesThatDoNotDecode(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, nil)
	n := nodes[1]
	raw := harness.Open(t, nodes[0], "users", cluster.Options[string]{})
	if err := raw.Set(ctx, "k", "{"); err != nil {
		t.Fatal(err)
	}
	typed := harness.Open(t, n, "users", cluster.Options[user]{})
	if _, err := cluster.NewCache(n, "users", cluster.Options[string]{}); err == nil || !strings.Contains(err.Error(), "values of type typedcache_test.user, not string") {
		t.Errorf("a second type on one node: error %v", err)
	}
	for range 3 {
		if _, err := typed.Get(ctx, "k"); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("%v", err)
		}
	}
	if got := typed.Stats().Undecodable; got != 3 {
		t.Errorf("%d values that could not be decoded, want 3", got)
	}
	loading := harness.Open(t, n, "users", cluster.Options[user]{Load: func(context.Context, string) (user, error) { return user{Name: "Ada"}, nil }})
	for range 2 {
		if u, err := loading.Get(ctx, "k"); u.Name != "Ada" {
			t.Errorf("%+v, %v", u, err)
		}
	}
	if u, err := typed.Get(ctx, "k"); u.Name != "Ada" || loading.Stats().Loads != 1 {
		t.Errorf("%+v, %v after %d loads, want one that is stored", u, err, loading.Stats().Loads)
	}
	type job struct{ Run func() }
	jobs := harness.Open(t, n, "jobs", cluster.Options[job]{})
	if err := jobs.Set(ctx, "k", job{}); err == nil || !strings.Contains(err.Error(), "cannot be written as JSON") {
		t.Errorf("%v", err)
	}
}
