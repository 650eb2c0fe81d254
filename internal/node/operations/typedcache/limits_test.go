//go:build long

package typedcache_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

type fork struct {
	Left, Right *fork
	Rows        [][]string     `json:",omitempty"`
	Extra       map[string]any `json:",omitempty"`
}

type link struct{ Next *link }

func allocatedBy(f func()) (megabytes uint64) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / 1e6
}

func builtInCodecs[V any]() map[string]cluster.Codec[V] {
	return map[string]cluster.Codec[V]{"default": nil, "JSON": cluster.JSON[V](), "AllFields": cluster.AllFields[V]()}
}

func numberedKeys(count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint("key", i))
	}
	return keys
}

func TestDeepValuesAreRefused(t *testing.T) {
	var list *link
	for range 1_000_000 {
		list = &link{list}
	}
	ring := new(link)
	ring.Next = ring
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNode(t, "solo", nil, nil)
		for name, codec := range builtInCodecs[*link]() {
			c := harness.Open(t, n, name, cluster.Options[*link]{Codec: codec})
			for _, v := range []*link{list, ring} {
				if err := c.Set(t.Context(), "k", v); err == nil || !strings.Contains(err.Error(), "levels deep") {
					t.Errorf("%s: Set returns %v", name, err)
				}
				got, err := c.GetOrLoad(t.Context(), "k", func(context.Context) (*link, error) { return v, nil })
				if got != v || err != nil {
					t.Errorf("%s: the caller does not get its loader's value, and the error is %v", name, err)
				}
			}
		}
	})
}

func TestEncodingStopsSoonAfterMaxValue(t *testing.T) {
	var tree *fork
	var nested map[string]any
	for range 21 {
		tree, nested = &fork{Left: tree, Right: tree}, map[string]any{"a": nested, "b": []any{nested}}
	}
	row := slices.Repeat([]string{strings.Repeat("x", 1000)}, 300)
	values := map[string]*fork{"pointers": tree, "maps": {Extra: nested}, "slices": {Rows: slices.Repeat([][]string{row}, 300)}}
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNode(t, "solo", nil, nil)
		for name, codec := range builtInCodecs[*fork]() {
			c := harness.Open(t, n, name, cluster.Options[*fork]{Codec: codec})
			for kind, v := range values {
				var err error
				took := allocatedBy(func() { err = c.Set(t.Context(), "k", v) })
				if !errors.Is(err, cluster.ErrTooLarge) || !strings.Contains(err.Error(), "limit of 1048576") || took > 40 {
					t.Errorf("%s, shared %s: %d MB allocated, and the error is %v", name, kind, took, err)
				}
			}
			if err := c.Set(t.Context(), "k", &fork{Rows: [][]string{row, row, row}}); err != nil {
				t.Errorf("%s refuses a value that fits: %v", name, err)
			}
			long := &fork{Rows: slices.Repeat([][]string{row}, 10)} // callers can share its load, because each gets a copy
			got, err := c.GetOrLoad(t.Context(), "long", func(context.Context) (*fork, error) { return long, nil })
			if err != nil || got == long || len(got.Rows) != len(long.Rows) {
				t.Errorf("%s: the caller gets no copy of a long value, and the error is %v", name, err)
			}
		}
	})
}

func TestGetManyOfMissingKeysTakesLittleMemory(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c, keys := harness.OpenBytes(t, harness.StartNodes(t, 3, nil)[0], "c"), numberedKeys(300_000)
		stored := []string{keys[0], keys[4095], keys[4096], keys[len(keys)-1]}
		for _, key := range stored {
			if err := c.Set(t.Context(), key, []byte("v")); err != nil {
				t.Fatal(err)
			}
		}
		took := allocatedBy(func() {
			got, err := c.GetMany(t.Context(), keys)
			if err != nil {
				t.Fatal(err)
			}
			harness.SameKeys(t, slices.Collect(maps.Keys(got)), stored)
		})
		if took >= 100 {
			t.Errorf("%d MB allocated", took)
		}
	})
}

func TestGetManyReadsARepeatedKeyOnce(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c, keys := harness.OpenBytes(t, harness.StartNodes(t, 3, nil)[0], "c"), numberedKeys(6)
		for _, key := range keys {
			if err := c.Set(t.Context(), key, make([]byte, 1<<20)); err != nil {
				t.Fatal(err)
			}
		}
		took := allocatedBy(func() {
			if got, err := c.GetMany(t.Context(), slices.Repeat(keys, 300)); len(got) != len(keys) || err != nil {
				t.Errorf("got %d values and the error %v", len(got), err)
			}
		})
		if took >= 100 {
			t.Errorf("%d MB allocated", took)
		}
	})
}

func TestGetManyReloadsWhatExpiresDuringLaterParts(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		keys := numberedKeys(4097)
		var loads atomic.Int64 // of the first key
		c := harness.Open(t, harness.StartNode(t, "solo", nil, nil), "c", cluster.Options[int64]{
			TTLOf: func(string, int64) time.Duration { return time.Second },
			LoadMany: func(_ context.Context, some []string) (map[string]int64, error) {
				if slices.Contains(some, keys[len(keys)-1]) {
					time.Sleep(2 * time.Second)
				}
				if slices.Contains(some, keys[0]) {
					return map[string]int64{keys[0]: loads.Add(1)}, nil
				}
				return nil, nil
			},
		})
		if got, err := c.GetMany(t.Context(), keys); got[keys[0]] != 2 || err != nil {
			t.Errorf("got %v and the error %v", got, err)
		}
	})
}

func TestSimGetManyWaitsForAnOutageOnce(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		nodes := s.Cluster(3)
		c := harness.Patient(harness.OpenBytes(s.T, nodes[0].Node, "c"), 5*time.Second)
		if err := c.Set(context.Background(), "k", nil); err != nil {
			s.T.Fatal(err)
		}
		s.Isolate(nodes[0])
		time.Sleep(time.Minute)
		keys, began := numberedKeys(3*4096), time.Now()
		_, err := c.GetMany(context.Background(), keys)
		var failed *cluster.KeysError
		if took := time.Since(began); !errors.As(err, &failed) || len(failed.ByKey()) != len(keys) || took > 10*time.Second {
			s.T.Errorf("after %v the error is %.200v", took, err)
		}
	})
}

func TestLongTags(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := harness.OpenBytes(t, harness.StartNode(t, "solo", nil, nil), "c")
		longest := strings.Repeat("x", 16<<10)
		if err := c.Set(t.Context(), "k", nil, cluster.Tags(longest)); err != nil {
			t.Fatal(err)
		}
		tooLong := longest + "x"
		if err := c.Set(t.Context(), "k", nil, cluster.Tags(tooLong)); !errors.Is(err, cluster.ErrTooLarge) || !strings.Contains(err.Error(), "16384") {
			t.Errorf("Set returns %.200v", err)
		}

		parts := node.Of(harness.NodeOf(c))
		ns := parts.Caches.Get("c")
		if _, err := parts.Store.Put(ns.Ref("old"), cache.Entry{Version: 1, Value: []byte("v"), Tags: []uint64{ns.Tag(tooLong)}}); err != nil {
			t.Fatal(err)
		}
		harness.WantKeys(t, c, "k", "old")
		if keys, err := harness.KeysWithTag(t.Context(), c, tooLong); !slices.Equal(keys, []string{"old"}) || err != nil {
			t.Errorf("the stored tag has the keys %q, and the error is %v", keys, err)
		}
		if err := c.InvalidateTags(t.Context(), tooLong); err != nil {
			t.Fatal(err)
		}
		harness.WantKeys(t, c, "k")
	})
}
