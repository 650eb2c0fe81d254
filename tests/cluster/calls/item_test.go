package calls

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A SetIf is refused if anything has happened to the key since the read.
func TestSetIf(t *testing.T) { harness.Virtual(t, testSetIf) }

func testSetIf(t *harness.Bubble) {
	ctx := context.Background()
	caches := harness.OpenAll(t, harness.StartNodes(t, 3, nil), "c")
	for i, tt := range []struct {
		name   string
		before string
		during func(key string) error
		want   error
	}{
		{"nothing has happened to a value", "old", nil, nil},
		{"nothing has happened to a missing key", "", nil, nil},
		{"a value was overwritten", "old", func(key string) error { return caches[1].Set(ctx, key, []byte("new")) }, cluster.ErrChanged},
		{"a value was deleted", "old", func(key string) error { return caches[1].Delete(ctx, key) }, cluster.ErrChanged},
		{"a missing key was set", "", func(key string) error { return caches[1].Set(ctx, key, []byte("new")) }, cluster.ErrChanged},
		{"a missing key was deleted", "", func(key string) error { return caches[1].Delete(ctx, key) }, cluster.ErrChanged},
		{"a missing key was set and has expired", "", func(key string) error {
			err := caches[1].Set(ctx, key, []byte("new"), cluster.TTL(time.Millisecond))
			time.Sleep(time.Second)
			return err
		}, cluster.ErrChanged},
		{"the cache was cleared, value", "old", func(string) error { return caches[2].Clear(ctx) }, cluster.ErrChanged},
		{"the cache was cleared, missing key", "", func(string) error { return caches[2].Clear(ctx) }, cluster.ErrChanged},
	} {
		for j := range 6 { // some keys are here, some elsewhere
			key := fmt.Sprint("k", i, "/", j)
			if tt.before != "" {
				if err := caches[2].Set(ctx, key, []byte(tt.before)); err != nil {
					t.Fatal(err)
				}
			}
			item, err := caches[0].Read(ctx, key)
			if string(item.Value) != tt.before || (err == nil) == (tt.before == "") {
				t.Fatalf("%s: read %+v, %v", tt.name, item, err)
			}
			if tt.during != nil {
				if err := tt.during(key); err != nil {
					t.Fatal(err)
				}
			}
			if err := caches[0].SetIf(ctx, key, []byte("mine"), item.Version); !errors.Is(err, tt.want) {
				t.Errorf("%s: SetIf returns %v, want %v", tt.name, err, tt.want)
			}
			if v, err := caches[1].Get(ctx, key); (string(v) == "mine") != (tt.want == nil) {
				t.Errorf("%s: then there is %q, %v", tt.name, v, err)
			}
		}
	}
	for _, want := range []error{nil, cluster.ErrChanged} {
		if err := caches[0].SetIf(ctx, "lock", []byte("mine"), cluster.Version{}); !errors.Is(err, want) {
			t.Errorf("SetIf with the zero Version returns %v, want %v", err, want)
		}
	}
}

// Neither Update nor Add loses anything when several nodes count at the same time.
func TestCounting(t *testing.T) { harness.Virtual(t, testCounting) }

func testCounting(t *harness.Bubble) {
	ctx := context.Background()
	numbers := harness.OpenEach(t, harness.StartNodes(t, 2, nil), "numbers", cluster.Options[int]{})
	const callers, each = 8, 50
	var wg sync.WaitGroup
	for i, c := range numbers {
		for range callers {
			wg.Go(func() {
				for range each {
					if _, err := c.Update(ctx, "updated", func(n int, _ bool) (int, error) { return n + 1, nil }); err != nil {
						t.Errorf("Update: %v", err)
					}
					if _, err := cluster.Add(ctx, c, "added", i+1); err != nil {
						t.Errorf("Add: %v", err)
					}
				}
			})
		}
	}
	wg.Wait()
	for _, c := range numbers {
		updated, err1 := c.Get(ctx, "updated")
		added, err2 := c.Get(ctx, "added")
		if updated != 2*callers*each || added != 3*callers*each {
			t.Errorf("%d updates and %d added, want %d and %d: %v, %v", updated, added, 2*callers*each, 3*callers*each, err1, err2)
		}
	}
}

// A counter keeps the time to live that it got first. Touch gives another one.
func TestTouch(t *testing.T) { harness.Virtual(t, testTouch) }

func testTouch(t *harness.Bubble) {
	ctx := context.Background()
	c := harness.Open(t, harness.StartNodes(t, 2, nil)[0], "numbers", cluster.Options[int64]{TTL: time.Minute})
	for i := range 6 {
		key := fmt.Sprint("k", i)
		if err := c.Touch(ctx, key, time.Hour); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("Touch of a missing key: %v", err)
		}
		for _, want := range []int{5, 10} {
			if n, err := cluster.Add(ctx, c, key, 5); n != int64(want) {
				t.Errorf("Add returns %d, %v, want %d", n, err, want)
			}
			time.Sleep(20 * time.Second)
		}
		item, err := c.Read(ctx, key)
		if left := time.Until(item.Expires); err != nil || left > 20*time.Second || left < 19*time.Second {
			t.Errorf("%v is left after Add, want 20 s: %v", left, err)
		}
		if err := c.Touch(ctx, key, time.Hour); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		if n, err := c.Get(ctx, key); n != 10 {
			t.Errorf("after Touch there is %d, %v", n, err)
		}
	}
	if _, err := cluster.Add(ctx, c, "k0", 1<<63-1); err == nil {
		t.Error("a sum of more than 64 bits was accepted")
	}
}

// A lock is given back by its holder only, and its version may have travelled as text.
func TestDeleteIf(t *testing.T) { harness.Virtual(t, testDeleteIf) }

func testDeleteIf(t *harness.Bubble) {
	ctx := context.Background()
	caches := harness.OpenAll(t, harness.StartNodes(t, 2, nil), "locks")
	for i := range 6 {
		key := fmt.Sprint("k", i)
		if err := caches[0].SetIf(ctx, key, []byte("mine"), cluster.Version{}); err != nil {
			t.Fatal(err)
		}
		item, err := caches[0].Read(ctx, key)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := item.Version.MarshalText()
		var v cluster.Version
		if err := v.UnmarshalText(text); err != nil || v != item.Version {
			t.Errorf("%s is %+v, %v", text, v, err)
		}
		if err := caches[1].DeleteIf(ctx, key, v); err != nil {
			t.Errorf("the holder: %v", err)
		}
		if err := caches[1].SetIf(ctx, key, []byte("yours"), cluster.Version{}); err != nil {
			t.Error(err)
		}
		if err := caches[0].DeleteIf(ctx, key, v); !errors.Is(err, cluster.ErrChanged) {
			t.Errorf("the former holder: %v", err)
		}
		if got, err := caches[0].Get(ctx, key); string(got) != "yours" {
			t.Errorf("the lock is %q, %v", got, err)
		}
	}
	for _, text := range []string{"", "!", "AA", "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"} {
		if err := new(cluster.Version).UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

// A loader finds nothing, and meanwhile another node stores a value. The caller of Read has not seen
// that, so a write that depends on the read must not replace it.
func TestReadDuringASet(t *testing.T) { harness.Virtual(t, testReadDuringASet) }

func testReadDuringASet(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, nil)
	other := harness.OpenAll(t, nodes, "c")[1]
	c := harness.Open(t, nodes[0], "c", cluster.Options[[]byte]{Load: func(ctx context.Context, key string) ([]byte, error) {
		if err := other.Set(ctx, key, []byte("new")); err != nil {
			t.Error(err)
		}
		return nil, cluster.ErrNotFound
	}})
	for i := range 20 { // keys of both nodes
		key := fmt.Sprint("key ", i)
		item, err := c.Read(ctx, key)
		if !errors.Is(err, cluster.ErrNotFound) {
			t.Fatalf("%s: %q, %v", key, item.Value, err)
		}
		if err := c.SetIf(ctx, key, []byte("mine"), item.Version); !errors.Is(err, cluster.ErrChanged) {
			t.Errorf("%s: SetIf returned %v", key, err)
		}
	}
}
