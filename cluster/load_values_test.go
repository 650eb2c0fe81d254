package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// openEach opens a cache on every node.
func openEach[V any](t testing.TB, nodes []*Node, name string, o Options[V]) (list []*Cache[V]) {
	t.Helper()
	for _, n := range nodes {
		c, err := NewCache(n, name, o)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, c)
	}
	return list
}

func TestLoadersCallerGetsWhatAllGet(t *testing.T) { virtual(t, testLoadersCallerGetsWhatAllGet) }

func testLoadersCallerGetsWhatAllGet(t *bubble) {
	caches := openEach(t, startNodes(t, 2, nil), "c", Options[map[string]any]{
		Load: func(context.Context, string) (map[string]any, error) { return map[string]any{"stock": 3}, nil },
	})
	for i := range 6 { // some keys are here, some elsewhere
		for _, c := range caches {
			if v, err := c.Get(context.Background(), fmt.Sprint("k", i)); v["stock"] != 3.0 {
				t.Errorf("got a %T, %v; want a float64", v["stock"], err)
			}
		}
	}
}

// article is a value that the cache may be unable to take.
type article struct {
	Text  string
	Tags  int
	Price float64
}

func articleTags(_ string, a article) (tags []string) {
	for i := range a.Tags {
		tags = append(tags, fmt.Sprint("tag", i))
	}
	return tags
}

const articleLimit = 1000

var unstorableArticles = map[string]article{
	"too large":     {Text: strings.Repeat("x", articleLimit)},
	"too many tags": {Tags: 17},
	"no JSON":       {Price: math.Inf(1)},
}

func TestUnstorableValueReachesAllCallers(t *testing.T) {
	virtual(t, testUnstorableValueReachesAllCallers)
}

func testUnstorableValueReachesAllCallers(t *bubble) {
	ctx := context.Background()
	var log nodeLog
	nodes := startNodes(t, 3, func(c *Config) { c.MaxValue, c.Logger = articleLimit, log.logger() })
	for name, want := range unstorableArticles {
		var runs atomic.Uint64
		caches := openEach(t, nodes, name, Options[article]{Tags: articleTags, Load: func(context.Context, string) (article, error) {
			runs.Add(1)
			time.Sleep(100 * time.Millisecond)
			return want, nil
		}})
		var calls sync.WaitGroup
		for _, c := range caches {
			for range 20 {
				calls.Go(func() {
					if got, err := c.Get(ctx, "secret key"); got != want || err != nil {
						t.Errorf("%s: Get has no value: %v", name, err)
					}
				})
				calls.Go(func() {
					if got, err := c.GetMany(ctx, []string{"secret key"}); got["secret key"] != want || err != nil {
						t.Errorf("%s: GetMany has no value: %v", name, err)
					}
				})
			}
		}
		calls.Wait()
		var sum CacheStats
		for _, c := range caches {
			s := c.Stats()
			sum.NotStored += s.NotStored
			sum.LoadFailures += s.LoadFailures
			sum.Entries += s.Entries
		}
		if runs.Load() > 10 || sum.NotStored != runs.Load() || sum.LoadFailures != 0 || sum.Entries != 0 {
			t.Errorf("%s: 120 callers took %d runs of the loader: %+v", name, runs.Load(), sum)
		}
		if log.count("is not stored", name) == 0 || log.count("secret key") > 0 {
			t.Errorf("%s: the log has\n%s", name, &log)
		}
	}
}

// The older value goes, and that does not count as a deletion.
func TestUnstorableValueEndsTheOlderOne(t *testing.T) { virtual(t, testUnstorableValueEndsTheOlderOne) }

func testUnstorableValueEndsTheOlderOne(t *bubble) {
	ctx := context.Background()
	nodes := startNodes(t, 3, func(c *Config) { c.MaxValue = articleLimit })
	for name, want := range unstorableArticles {
		raw := openAll(t, nodes, name)
		caches := openEach(t, nodes, name, Options[article]{
			Fresh: time.Second, KeepDeleted: time.Minute, Tags: articleTags,
			Load: func(context.Context, string) (article, error) { return want, nil },
		})
		for i, c := range caches {
			for _, old := range []string{`{"Text":"old"}`, "undecodable"} {
				key := fmt.Sprint(old, i)
				if err := raw[0].Set(ctx, key, []byte(old)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Second) // it is no longer fresh
				if _, err := c.Get(ctx, key); err != nil {
					t.Errorf("%s over %s: %v", name, old, err)
				}
				for _, r := range raw {
					eventually(t, "the older value is gone", func() bool {
						item, err := r.Read(ctx, key)
						return errors.Is(err, ErrNotFound) && !item.Deleted
					})
				}
				if got, err := c.Get(ctx, key); got != want {
					t.Errorf("%s over %s: the next Get has no value: %v", name, old, err)
				}
				if err := c.Set(ctx, key, article{}); err != nil {
					t.Errorf("%s over %s: a Set returns %v", name, old, err)
				}
			}
		}
	}
}

// A write can depend on a value that was loaded and not stored, unless the key was deleted during
// the load.
func TestWriteOverAnUnstorableValue(t *testing.T) { virtual(t, testWriteOverAnUnstorableValue) }

func testWriteOverAnUnstorableValue(t *bubble) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	nodes := startNodes(t, 2, nil)
	raw := openBytes(t, nodes[0], "c")
	for i, c := range openEach(t, nodes, "c", Options[article]{Tags: articleTags, Load: func(ctx context.Context, key string) (article, error) {
		if key == "deleted" {
			return article{Tags: 17}, raw.Delete(ctx, key)
		}
		return article{Tags: 17}, nil
	}}) {
		got, err := c.Update(ctx, fmt.Sprint("k", i), func(a article, _ bool) (article, error) { return article{Tags: a.Tags - 1}, nil })
		if got.Tags != 16 || err != nil {
			t.Errorf("Update returns %+v, %v", got, err)
		}
		item, err := c.Read(ctx, "deleted")
		if err != nil {
			t.Fatal(err)
		}
		if err := c.SetIf(ctx, "deleted", article{}, item.Version); !errors.Is(err, ErrChanged) {
			t.Errorf("SetIf returns %v", err)
		}
	}
}

// A loader may pass on the miss of a cache that cannot tell. That is a failure, and no fact to remember.
func TestLoaderInDoubtIsNotRemembered(t *testing.T) { virtual(t, testLoaderInDoubtIsNotRemembered) }

func testLoaderInDoubtIsNotRemembered(t *bubble) {
	errs := []error{errors.Join(ErrNotFound, ErrUnavailable), nil}
	c := openLoading(t, startNodes(t, 1, nil), Options[string]{NegativeTTL: time.Minute, Load: func(context.Context, string) (string, error) {
		return "v", errs[0]
	}})[0]
	for ; len(errs) > 0; errs = errs[1:] {
		if _, err := c.Get(context.Background(), "k"); !errors.Is(err, errs[0]) {
			t.Errorf("got %v, want %v", err, errs[0])
		}
	}
}
