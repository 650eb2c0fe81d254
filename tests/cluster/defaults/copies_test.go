//go:build long

package defaults

import (
	"context"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// These tests are about hot values that a node keeps decoded, and copies for each caller.

// hotAfter is how many reads make a node keep a value, except in one run of 10^13. It draws which of them count.
const hotAfter = 256

// decodings counts how often any probe was decoded.
var decodings atomic.Int64

// probe has no pointers, so a value that has one can be copied.
type probe int

func (probe) MarshalText() ([]byte, error) { return []byte("probe"), nil }

func (*probe) UnmarshalText([]byte) error {
	decodings.Add(1)
	return nil
}

type basket struct {
	Probe    probe
	Articles []string
}

// heat reads a key often.
func heat[V any](t testing.TB, c *cluster.Cache[V], key string) {
	t.Helper()
	for range hotAfter {
		must(t, errorOf(c.Get(context.Background(), key)))
	}
}

// decodingsOf returns how often a hit of the key decodes a probe.
func decodingsOf[V any](t testing.TB, c *cluster.Cache[V], key string) int64 {
	t.Helper()
	before := decodings.Load()
	must(t, errorOf(c.Get(context.Background(), key)))
	return decodings.Load() - before
}

func decodedBytes(n *cluster.Node) int64 { return n.Stats().Store.DecodedBytes }

func TestNoReadDecodesAHotValue(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes := t.Context(), harness.StartNodes(t, 2, func(c *cluster.Config) { c.Backups = -1 })
		want := basket{Articles: []string{"tea"}}
		load := func(context.Context, string) (basket, error) { return want, nil }
		for name, o := range map[string]cluster.Options[basket]{"plain": {}, "loader": {Load: load}, "Fresh": {Load: load, Fresh: time.Hour}} {
			for _, c := range harness.OpenEach(t, nodes, name, o) { // one owns the key, and one has a near copy
				must(t, c.Set(ctx, "k", want))
				heat(t, c, "k")
				before := decodings.Load()
				got, errGet := c.Get(ctx, "k")
				loaded, errLoad := c.GetOrLoad(ctx, "k", func(context.Context) (basket, error) { return basket{}, nil })
				many, errMany := c.GetMany(ctx, []string{"k"})
				item, errRead := c.Read(ctx, "k")
				must(t, errGet, errLoad, errMany, errRead)
				if all := []basket{got, loaded, many["k"], item.Value}; !reflect.DeepEqual(all, []basket{want, want, want, want}) {
					t.Errorf("%s: got %v", name, all)
				}
				if count := decodings.Load() - before; count > 0 {
					t.Errorf("%s: four hits have decoded %d times", name, count)
				}
			}
		}
	})
}

func TestWriteReplacesAKeptValue(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, nodes := t.Context(), harness.StartNodes(t, 3, nil)
		tags := func(_ string, b basket) []string { return b.Articles }
		caches := harness.OpenEach(t, nodes, "baskets", cluster.Options[basket]{Tags: tags})
		want := func(articles ...string) {
			t.Helper()
			for _, c := range caches {
				if got, err := c.Get(ctx, "k"); !reflect.DeepEqual(got.Articles, articles) {
					t.Errorf("got %v, %v, want %v", got, err, articles)
				}
				heat(t, c, "k")
			}
		}
		must(t, caches[0].Set(ctx, "k", basket{Articles: []string{"tea"}}))
		want("tea")
		// These encode what they have read.
		must(t, errorOf(caches[1].Update(ctx, "k", func(old basket, _ bool) (basket, error) { return old, nil })))
		want("tea")
		must(t, caches[2].Edit(ctx, "k", func(e *cluster.Entry[basket]) (bool, error) {
			e.Value.Articles = append(e.Value.Articles, "rum")
			return true, nil
		}))
		want("tea", "rum")
		must(t, caches[0].InvalidateTags(ctx, "rum"))
		for _, c := range caches {
			if got, err := c.Get(ctx, "k"); !cluster.IsMiss(err) {
				t.Errorf("after the invalidation, got %v, %v", got, err)
			}
		}
	})
}

// A handle that shares its values must never hand out what another one copies from.
func TestHandlesThatCopyAndShare(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		ctx := t.Context()
		copying := harness.Open(t, n, "baskets", cluster.Options[basket]{})
		sharing := harness.Open(t, n, "baskets", cluster.Options[basket]{Clone: harness.Sharing[basket]})
		must(t, copying.Set(ctx, "k", basket{Articles: []string{"tea"}}))
		heat(t, copying, "k")
		shared, err := sharing.Get(ctx, "k")
		must(t, err)
		shared.Articles[0] = "spoilt"
		if got, err := copying.Get(ctx, "k"); err != nil || got.Articles[0] != "tea" {
			t.Errorf("the handle that copies gets %v, %v", got, err)
		}
		heat(t, copying, "k")
		if decodingsOf(t, sharing, "k") > 0 {
			t.Error("the handle that copies has replaced the shared value")
		}
	})
}

func TestValueThatLacksAFieldIsCountedAtEachHit(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		must(t, harness.OpenBytes(t, n, "baskets").Set(t.Context(), "k", []byte(`{"Articles":["tea"]}`)))
		c := harness.Open(t, n, "baskets", cluster.Options[basket]{})
		heat(t, c, "k")
		if got := c.Stats().Incomplete; got != hotAfter || decodedBytes(n) > 0 {
			t.Errorf("%d of %d hits are counted, and %d bytes are kept", got, hotAfter, decodedBytes(n))
		}
	})
}

// tableEntry has an unmarshaler that makes a pointer, which may lead into a table of the program.
type tableEntry struct{ Rate *int }

func (tableEntry) MarshalText() ([]byte, error) { return []byte("EUR"), nil }

func (e *tableEntry) UnmarshalText([]byte) error {
	e.Rate = new(int)
	decodings.Add(1)
	return nil
}

// basketCodec is a codec of the application.
type basketCodec struct{}

func (basketCodec) Append(dst []byte, b basket) ([]byte, error) {
	text, err := json.Marshal(b)
	return append(dst, text...), err
}

func (basketCodec) Decode(text []byte) (b basket, err error) {
	err = json.Unmarshal(text, &b)
	return b, err
}

func TestWhatTheProgramDecodesIsDecodedAtEachHit(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		entries := harness.Open(t, n, "entries", cluster.Options[[]tableEntry]{})
		baskets := harness.Open(t, n, "baskets", cluster.Options[basket]{Codec: basketCodec{}})
		must(t, entries.Set(t.Context(), "k", make([]tableEntry, 1)), baskets.Set(t.Context(), "k", basket{}))
		heat(t, entries, "k")
		heat(t, baskets, "k")
		if decodingsOf(t, entries, "k") != 1 || decodingsOf(t, baskets, "k") != 1 || decodedBytes(n) > 0 {
			t.Errorf("a hit has not decoded its value, or %d bytes are kept", decodedBytes(n))
		}
	})
}

func TestKeptValuesCountAgainstMemory(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		weighs := func(bytes int64) func(basket) int64 { return func(basket) int64 { return bytes } }
		for name, row := range map[string]struct {
			o    cluster.Options[basket]
			want int64
		}{
			"measured":      {want: 10_000},
			"AllFields":     {cluster.Options[basket]{Codec: cluster.AllFields[basket]()}, 10_000},
			"weighed":       {cluster.Options[basket]{Weigher: weighs(70_000)}, 70_000},
			"refused":       {cluster.Options[basket]{Weigher: weighs(-1)}, 0},
			"beyond Memory": {cluster.Options[basket]{Weigher: weighs(cluster.DefaultMemory)}, 0},
		} {
			c, before := harness.Open(t, n, name, row.o), decodedBytes(n)
			must(t, c.Set(t.Context(), "k", basket{Articles: []string{strings.Repeat("x", 10_000)}}))
			heat(t, c, "k")
			if got := decodedBytes(n) - before; got < row.want || got > row.want*11/10 {
				t.Errorf("%s: %d bytes are charged, want about %d", name, got, row.want)
			}
			must(t, c.Delete(t.Context(), "k"))
			if got := decodedBytes(n) - before; got != 0 {
				t.Errorf("%s: %d bytes are charged after the Delete", name, got)
			}
		}
	})
}

func TestValueThatIsSeldomReadIsNotKept(t *testing.T) {
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		c := harness.Open(t, n, "baskets", cluster.Options[basket]{})
		for i := range hotAfter {
			must(t, c.Set(t.Context(), strconv.Itoa(i), basket{}))
		}
		for range 3 {
			for i := range hotAfter {
				must(t, errorOf(c.Get(t.Context(), strconv.Itoa(i))))
			}
			time.Sleep(5 * time.Second)
		}
		if got := decodedBytes(n); got > 0 {
			t.Errorf("%d bytes are kept", got)
		}
	})
}

// Kept values share an allowance with the values of a program's own codec. Only hot ones of either sort may exceed it.
func TestKeptValuesGoAfterTheirLastHit(t *testing.T) {
	const allowance, count, weight = 8 << 20, 16, 1 << 20
	onNode(t, func(t *harness.Bubble, n *cluster.Node) {
		c := harness.Open(t, n, "copied", cluster.Options[basket]{Weigher: func(basket) int64 { return weight }})
		for i := range count {
			must(t, c.Set(t.Context(), strconv.Itoa(i), basket{}))
			heat(t, c, strconv.Itoa(i))
		}
		if got := decodedBytes(n); got < count*weight {
			t.Errorf("hot values take only %d bytes", got)
		}
		own := harness.Open(t, n, "own", cluster.Options[basket]{Codec: basketCodec{}, Clone: harness.Sharing[basket]})
		must(t, own.Set(t.Context(), "k", basket{}))
		heat(t, own, "k")
		if decodingsOf(t, own, "k") > 0 {
			t.Error("a hot value of another cache does not stay decoded")
		}
		time.Sleep(10 * time.Second)
		if got := decodedBytes(n); got > allowance {
			t.Errorf("cold values take %d bytes", got)
		}
	})
}

func TestHitAllocatesOnlyItsCopy(t *testing.T) {
	if slow.IsRace() {
		t.Skip("the race detector changes what is allocated")
	}
	type session struct {
		User     *int64
		Created  time.Time
		Roles    []string
		Settings map[string]string
	}
	type row struct{ Name, Email string }
	ctx, n := context.Background(), harness.StartNode(t, "solo", nil, nil)
	sessions := harness.Open(t, n, "sessions", cluster.Options[session]{})
	must(t, sessions.Set(ctx, "k", session{new(int64), time.Now(), []string{"a", "b"}, map[string]string{"theme": "dark"}}))
	heat(t, sessions, "k")
	if got := testing.AllocsPerRun(100, func() { _, _ = sessions.Get(ctx, "k") }); got > 4 {
		t.Errorf("a hit allocates %v times, want once for the pointer and the slice, and twice for the map", got)
	}

	plain := harness.Open(t, n, "plain", cluster.Options[row]{})
	loading, err := cluster.NewLoadingCache(n, "loading", cluster.Options[row]{})
	must(t, err)
	for _, c := range []*cluster.Cache[row]{plain, loading} {
		getOrLoad := func() {
			got, err := c.GetOrLoad(ctx, "k", func(context.Context) (row, error) { return row{Name: "Ada"}, nil })
			if got.Name != "Ada" {
				t.Error(err)
			}
		}
		getOrLoad()
		if got := testing.AllocsPerRun(100, getOrLoad); got > 0 {
			t.Errorf("%s: a hit of GetOrLoad allocates %v times", c.Name(), got)
		}
	}
}
