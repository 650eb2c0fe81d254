//go:build long

package typedcache_test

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

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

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
	harness.Virtual(t, testUnstorableValueReachesAllCallers)
}

func testUnstorableValueReachesAllCallers(t *harness.Bubble) {
	ctx := context.Background()
	var log harness.NodeLog
	nodes := harness.StartNodes(t, 3, func(c *cluster.Config) { c.MaxValue, c.Logger = articleLimit, log.Logger() })
	for name, want := range unstorableArticles {
		var runs atomic.Uint64
		caches := harness.OpenEach(t, nodes, name, cluster.Options[article]{Tags: articleTags, Load: func(context.Context, string) (article, error) {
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
		var sum cluster.CacheStats
		for _, c := range caches {
			s := c.Stats()
			sum.NotStored += s.NotStored
			sum.LoadFailures += s.LoadFailures
			sum.Entries += s.Entries
		}
		if runs.Load() > 10 || sum.NotStored != runs.Load() || sum.LoadFailures != 0 || sum.Entries != 0 {
			t.Errorf("%s: 120 callers took %d runs of the loader: %+v", name, runs.Load(), sum)
		}
		if log.Count("is not stored", name) == 0 || log.Count("secret key") > 0 {
			t.Errorf("%s: the log has\n%s", name, &log)
		}
	}
}

// The older value goes, and that does not count as a deletion.
func TestUnstorableValueEndsTheOlderOne(t *testing.T) {
	harness.Virtual(t, testUnstorableValueEndsTheOlderOne)
}

func testUnstorableValueEndsTheOlderOne(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 3, func(c *cluster.Config) { c.MaxValue = articleLimit })
	for name, want := range unstorableArticles {
		raw := harness.OpenAll(t, nodes, name)
		caches := harness.OpenEach(t, nodes, name, cluster.Options[article]{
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
					harness.Eventually(t, "the older value is gone", func() bool {
						item, err := r.Read(ctx, key)
						return errors.Is(err, cluster.ErrNotFound) && !item.Deleted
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
func TestWriteOverAnUnstorableValue(t *testing.T) { harness.Virtual(t, testWriteOverAnUnstorableValue) }

func testWriteOverAnUnstorableValue(t *harness.Bubble) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	nodes := harness.StartNodes(t, 2, nil)
	raw := harness.OpenBytes(t, nodes[0], "c")
	for i, c := range harness.OpenEach(t, nodes, "c", cluster.Options[article]{Tags: articleTags, Load: func(ctx context.Context, key string) (article, error) {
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
		if err := c.SetIf(ctx, "deleted", article{}, item.Version); !errors.Is(err, cluster.ErrChanged) {
			t.Errorf("SetIf returns %v", err)
		}
	}
}
