package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestSetTTL(t *testing.T) { virtual(t, testSetTTL) }

func testSetTTL(t *bubble) {
	ctx := context.Background()
	c := openAll(t, startNodes(t, 1, nil), "c")[0]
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

func TestLookup(t *testing.T) { virtual(t, testLookup) }

func testLookup(t *bubble) {
	ctx := context.Background()
	nodes := startNodes(t, 2, func(c *Config) { c.Backups, c.NearTTL = -1, -1 })
	caches := openAll(t, nodes, "c")
	key := ownedKey(nodes[0], "c", true)
	if _, from, err := caches[0].Lookup(ctx, key); !errors.Is(err, ErrNotFound) || from.String() != "none" {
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

func TestActiveAfterStart(t *testing.T) { virtual(t, testActiveAfterStart) }

func testActiveAfterStart(t *bubble) {
	for _, n := range startNodes(t, 2, nil) {
		select {
		case <-n.Active():
		default:
			t.Errorf("%s is not active after Start", n.Name())
		}
	}
}

// A program that still makes its secret by MinSecret learns what a secret must be.
func TestMinSecret(t *testing.T) {
	_, err := Config{Secret: strings.Repeat("a", MinSecret)}.withDefaults()
	if MinSecret != 16 || err == nil || !strings.Contains(err.Error(), "32") {
		t.Errorf("a secret of %d bytes: got %v, want an error that asks for 32", MinSecret, err)
	}
}

// demo-node serves this JSON at /v1/stats.
func TestStoreHitsInStats(t *testing.T) { virtual(t, testStoreHitsInStats) }

func testStoreHitsInStats(t *bubble) {
	ctx := context.Background()
	nodes := startNodes(t, 2, func(c *Config) { c.Backups = -1 })
	for _, name := range []string{"a", "b"} {
		caches := openAll(t, nodes, name)
		here, there := ownedKey(nodes[0], name, true), ownedKey(nodes[0], name, false)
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
	if _, err := openAll(t, nodes, "unwritten")[0].Get(ctx, "k"); !errors.Is(err, ErrNotFound) {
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
