//lint:file-ignore SA1019 These tests are about the deprecated names.

package calls

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSetTTL(t *testing.T) { harness.Virtual(t, testSetTTL) }

func testSetTTL(t *harness.Bubble) {
	ctx := context.Background()
	c := harness.OpenAll(t, harness.StartNodes(t, 1, nil), "c")[0]
	if err := c.SetTTL(ctx, "k", []byte("v"), time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := c.SetTTL(ctx, "k", []byte("other"), 0); err == nil {
		t.Error("a time to live of 0 was accepted")
	}
	item, err := c.Read(ctx, "k")
	if left := time.Until(item.Expires); err != nil || string(item.Value) != "v" || left.Round(time.Second) != time.Minute {
		t.Errorf("got %q for %v, %v; want v for a minute", item.Value, left, err)
	}
}

func TestLookup(t *testing.T) { harness.Virtual(t, testLookup) }

func testLookup(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Backups, c.NearTTL = -1, -1 })
	caches := harness.OpenAll(t, nodes, "c")
	key := harness.OwnedKey(nodes[0], "c", true)
	if _, from, err := caches[0].Lookup(ctx, key); !errors.Is(err, cluster.ErrNotFound) || from.String() != "none" {
		t.Errorf("a miss came from %v, with %v", from, err)
	}
	if err := caches[0].Set(ctx, key, []byte("v")); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"owned", "peer " + nodes[0].Name()} {
		if v, from, err := caches[i].Lookup(ctx, key); err != nil || string(v) != "v" || from.String() != want {
			t.Errorf("got %q from %v, %v; want v from %s", v, from, err, want)
		}
	}
}

func TestActiveAfterStart(t *testing.T) { harness.Virtual(t, testActiveAfterStart) }

func testActiveAfterStart(t *harness.Bubble) {
	for _, n := range harness.StartNodes(t, 2, nil) {
		select {
		case <-n.Active():
		default:
			t.Errorf("%s is not active after Start", n.Name())
		}
	}
}

// demo-node serves this JSON at /v1/stats.
func TestStoreHitsInStats(t *testing.T) { harness.Virtual(t, testStoreHitsInStats) }

func testStoreHitsInStats(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Backups = -1 })
	for _, name := range []string{"a", "b"} {
		caches := harness.OpenAll(t, nodes, name)
		here, there := harness.OwnedKey(nodes[0], name, true), harness.OwnedKey(nodes[0], name, false)
		for key, reads := range map[string]int{here: 5, there: 4} {
			if err := caches[1].Set(ctx, key, []byte("v")); err != nil {
				t.Fatal(err)
			}
			for range reads {
				if _, err := caches[0].Get(ctx, key); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if _, err := harness.OpenAll(t, nodes, "unwritten")[0].Get(ctx, "k"); !errors.Is(err, cluster.ErrNotFound) {
		t.Fatal(err)
	}
	doc, err := json.Marshal(nodes[0].Stats())
	if err != nil {
		t.Fatal(err)
	}
	type reads struct{ Hits, Misses int }
	var got struct{ Store struct{ Owned, Near reads } }
	if err := json.Unmarshal(doc, &got); err != nil {
		t.Fatal(err)
	}
	if got.Store.Owned != (reads{10, 1}) || got.Store.Near != (reads{6, 2}) {
		t.Errorf("got %+v, want 10 and 1 for owned entries, 6 and 2 for near copies", got.Store)
	}
}
