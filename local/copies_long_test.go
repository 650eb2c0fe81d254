//go:build long

package local_test

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

type article struct {
	Title  string
	Note   *string
	Tags   []string
	Counts map[string][]int
}

func newArticle() *article {
	return &article{Title: "Tea", Note: new("new"), Tags: []string{"green"}, Counts: map[string][]int{"views": {1}}}
}

// edit fails the test if somebody has edited the article before.
func (a *article) edit(t *testing.T) {
	t.Helper()
	if !reflect.DeepEqual(a, newArticle()) {
		t.Errorf("got the edited value %+v", a)
		return
	}
	a.Title, *a.Note, a.Tags[0] = "edited", "edited", "edited"
	a.Counts["views"][0]++
	a.Counts["likes"] = nil
}

type articles = local.Cache[int, *article]

// Each way to read gets the loader's function.
var readsOfArticles = map[string]func(context.Context, *articles, func(context.Context) (*article, error)) (*article, error){
	"Get": func(ctx context.Context, c *articles, _ func(context.Context) (*article, error)) (*article, error) {
		return c.Get(ctx, 1)
	},
	"GetMany": func(ctx context.Context, c *articles, _ func(context.Context) (*article, error)) (*article, error) {
		all, err := c.GetMany(ctx, []int{1, 2, 1})
		return all[1], err
	},
	"GetOrLoad": func(ctx context.Context, c *articles, load func(context.Context) (*article, error)) (*article, error) {
		return c.GetOrLoad(ctx, 1, load)
	},
}

func TestNoCallerSeesAnEdit(t *testing.T) {
	for kind, o := range map[string]local.Options[int, *article]{
		"cached":    {},
		"refreshed": {Fresh: time.Minute},
		"expiring":  {TTLOf: func(int, *article) time.Duration { return time.Minute }},
		"uncached":  {TTLOf: func(int, *article) time.Duration { return 0 }},
		"too large": {Size: 1, Weigher: func(*article) int64 { return 2 }},
	} {
		for method, read := range readsOfArticles {
			t.Run(kind+"/"+method, func(t *testing.T) {
				onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
					db.takes = time.Second
					load := func(ctx context.Context) (*article, error) {
						_, err := db.load(ctx, 1)
						return newArticle(), err
					}
					o.Load = func(ctx context.Context, _ int) (*article, error) { return load(ctx) }
					c := open(t, n, o)
					editAtOnce := func() {
						var callers sync.WaitGroup
						for range 3 {
							callers.Go(func() {
								if a, err := read(t.Context(), c, load); err != nil {
									t.Error(err)
								} else {
									a.edit(t)
								}
							})
						}
						callers.Wait()
					}
					editAtOnce() // the first caller, and those that wait for its query
					if c.Stats().LoadsShared == 0 {
						t.Error("no caller has waited for another's query")
					}
					editAtOnce() // hits
					for _, isDown := range []bool{false, o.Fresh > 0} {
						db.isDown.Store(isDown)
						time.Sleep(2 * time.Minute)
						editAtOnce() // the old value, and the result of a refresh in the call
						time.Sleep(5 * time.Second)
						editAtOnce() // the new value, or the old one after a failure
					}
					time.Sleep(5 * time.Second)
				})
			})
		}
	}
}

func TestLoaderMayEditWhatItHasReturned(t *testing.T) {
	for method, read := range readsOfArticles {
		t.Run(method, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
				kept := newArticle()
				load := func(context.Context) (*article, error) { return kept, nil }
				c := open(t, n, local.Options[int, *article]{LoadMany: func(context.Context, []int) (map[int]*article, error) {
					return map[int]*article{1: kept, 2: kept}, nil
				}})
				first, err := read(t.Context(), c, load)
				kept.edit(t)
				second, secondErr := read(t.Context(), c, load)
				if err := errors.Join(err, secondErr); err != nil {
					t.Fatal(err)
				}
				first.edit(t)
				second.edit(t)
			})
		})
	}
}

func TestVerifyMayEditItsValues(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, local.Options[int, *article]{
			Load: func(context.Context, int) (*article, error) { return newArticle(), nil },
			Verify: func(_ int, cached, loaded *article) bool {
				cached.edit(t)
				loaded.edit(t)
				return true
			},
		})
		for range 60 {
			a, _ := c.Get(t.Context(), 1)
			a.edit(t)
			time.Sleep(time.Second)
		}
		if verified := c.Stats().Verified; verified < 2 {
			t.Errorf("%d values were verified", verified)
		}
	})
}

func TestNilAndEmptyValuesStaySo(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		want := map[int]*article{0: nil, 1: {}, 2: {Tags: []string{}, Counts: map[string][]int{}}}
		c := open(t, n, local.Options[int, *article]{LoadMany: func(context.Context, []int) (map[int]*article, error) { return want, nil }})
		if got, err := c.GetMany(t.Context(), numbers(4)); !reflect.DeepEqual(got, want) || err != nil {
			t.Errorf("got %v and the error %v", got, err)
		}
	})
}

func TestOtherTypesNeedClone(t *testing.T) {
	type decimal struct{ value *big.Int }
	type menu struct{ Items []menu }
	cycle := make([]menu, 1)
	cycle[0].Items = cycle
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		wantRefused(t, n, []*article{}, "v[i]")
		wantRefused(t, n, struct{ Price decimal }{decimal{value: big.NewInt(1)}}, "v.Price.value")
		wantRefused(t, n, struct{ Extra map[string]any }{}, "v.Extra[key]")
		wantRefused(t, n, struct{ Views [1]atomic.Int64 }{}, "v.Views[i]")
		wantRefused(t, n, cycle[0], "v.Items[i]")
	})
}

func TestLargeCopyIsLoggedOnceForItsCache(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		var log harness.NodeLog
		n := clustertest.Start(t, 1, harness.LogTo(&log))[0]
		sized := func(count int) *article {
			a := &article{Title: strings.Repeat("never copied", 100_000), Counts: make(map[string][]int)}
			for i := range count {
				a.Counts[fmt.Sprint(i)] = nil
			}
			return a
		}
		for name, test := range map[string]struct {
			value *article
			clone func(*article) *article
			lines int
		}{
			"small-map":  {sized(100), nil, 0},
			"large-map":  {sized(10_000), nil, 1},
			"long-slice": {&article{Counts: map[string][]int{"": make([]int, 1<<17)}}, nil, 1},
			"shared-map": {sized(10_000), local.Share[*article], 0},
		} {
			load := func(context.Context, int) (*article, error) { return test.value, nil }
			c, err := local.New(n, name, local.Options[int, *article]{Load: load, Clone: test.clone})
			if err != nil {
				t.Fatal(err)
			}
			for round := range 2 {
				_, _ = c.GetMany(t.Context(), []int{0, round})
				if got := log.Count("local.Share", name); got != test.lines {
					t.Errorf("%s: %d lines, want %d:\n%s", name, got, test.lines, &log)
				}
				if name == "large-map" {
					time.Sleep(2 * time.Minute) // the log no longer hides a repetition
				}
			}
		}
	})
}

// nullableRow has a slice and a nullable column.
type nullableRow struct {
	ID      int64
	Name    string
	Created time.Time
	Note    *string
	Tags    []string
}

type fixedRow struct {
	ID      int64
	Name    string
	Created time.Time
	From    netip.Addr
}

// hitOf returns a function that reads a cached value.
func hitOf[V any](tb testing.TB, n *cluster.Node, v V, clone func(V) V) func() {
	c, err := local.New(n, "rows", local.Options[int, V]{Load: func(context.Context, int) (V, error) { return v, nil }, Clone: clone})
	if err != nil {
		tb.Fatal(err)
	}
	ctx := tb.Context()
	return func() { _, _ = c.Get(ctx, 1) }
}

func hitsOfRows(tb testing.TB, n *cluster.Node) map[string]func() {
	row := nullableRow{Note: new("new"), Tags: []string{"green", "loose", "organic"}}
	return map[string]func(){
		"fixed":  hitOf(tb, n, fixedRow{Created: time.Now(), From: netip.IPv6Loopback()}, nil),
		"shared": hitOf(tb, n, row, local.Share[nullableRow]),
		"copied": hitOf(tb, n, row, nil),
	}
}

func TestHitAllocatesOnlyWhatItCopies(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		want := map[string]float64{"copied": 2}
		for name, hit := range hitsOfRows(t, n) {
			if got := testing.AllocsPerRun(100, hit); got != want[name] {
				t.Errorf("%s: a hit makes %v allocations, want %v", name, got, want[name])
			}
		}
	})
}

func BenchmarkHitOfRow(b *testing.B) {
	for name, hit := range hitsOfRows(b, clustertest.Start(b, 1)[0]) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				hit()
			}
		})
	}
}
