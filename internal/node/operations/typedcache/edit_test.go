//go:build long

package typedcache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/tests/tools/harness"
)

// editor is the function of an Edit of a number.
type editor = func(*cluster.Entry[int]) (bool, error)

func addOne(e *cluster.Entry[int]) (bool, error) {
	e.Value, e.Found = e.Value+1, true
	return true, nil
}

func deleteIt(e *cluster.Entry[int]) (bool, error) {
	e.Found = false
	return true, nil
}

func expireAt(at time.Time) editor {
	return func(e *cluster.Entry[int]) (bool, error) {
		e.Expires = at
		return true, nil
	}
}

// editing returns a call of Edit for the key "k" that must succeed.
func editing(t testing.TB, c *cluster.Cache[int], f editor) func() {
	return func() {
		if err := c.Edit(context.Background(), "k", f); err != nil {
			t.Errorf("Edit returns %v", err)
		}
	}
}

// editsInOneRound queues calls of Edit in their order, and then lets them run.
func editsInOneRound(t testing.TB, c *cluster.Cache[int], editors ...editor) {
	var calls []func()
	for _, f := range editors {
		calls = append(calls, editing(t, c, f))
	}
	inOneRoundOf(c, typedcache.EditScope(node.Behind(c).Core()), calls)
}

// expectEntry checks what an Edit sees of the key "k".
func expectEntry(t testing.TB, c *cluster.Cache[int], want cluster.Entry[int]) {
	t.Helper()
	var got cluster.Entry[int]
	editing(t, c, func(e *cluster.Entry[int]) (bool, error) { got = *e; return false, nil })()
	if got.Value != want.Value || got.Found != want.Found || got.Expires.Sub(want.Expires).Abs() > time.Millisecond {
		t.Errorf("Edit sees %+v; want %+v", got, want)
	}
}

// onEachNode runs a test at the owner of the key "k", at its backup and at a third node.
func onEachNode(t *testing.T, o cluster.Options[int], f func(t *harness.Bubble, c *cluster.Cache[int])) {
	for i := range 3 {
		harness.Virtual(t, func(t *harness.Bubble) { f(t, harness.OpenEach(t, harness.StartNodes(t, 3, nil), "c", o)[i]) })
	}
}

func mustSet(t testing.TB, c *cluster.Cache[int], v int, opts ...cluster.SetOption) {
	t.Helper()
	if err := c.Set(context.Background(), "k", v, opts...); err != nil {
		t.Fatal(err)
	}
}

func TestEditAndExpiry(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Minute} {
		onEachNode(t, cluster.Options[int]{TTL: ttl}, func(t *harness.Bubble, c *cluster.Cache[int]) {
			byDefault := func() (at time.Time) {
				if ttl > 0 {
					at = time.Now().Add(ttl)
				}
				return at
			}
			expectEntry(t, c, cluster.Entry[int]{})
			editing(t, c, addOne)()
			end := byDefault()
			time.Sleep(time.Second)
			editing(t, c, addOne)()
			expectEntry(t, c, cluster.Entry[int]{Value: 2, Found: true, Expires: end})

			end = time.Now().Add(time.Hour)
			editing(t, c, expireAt(end))()
			expectEntry(t, c, cluster.Entry[int]{Value: 2, Found: true, Expires: end})
			editing(t, c, expireAt(time.Time{}))()
			expectEntry(t, c, cluster.Entry[int]{Value: 2, Found: true, Expires: byDefault()})
			editing(t, c, expireAt(time.Now().AddDate(1000, 0, 0)))()
			expectEntry(t, c, cluster.Entry[int]{Value: 2, Found: true, Expires: time.Now().Add(gate.MaxTTL)})
			editing(t, c, expireAt(time.Unix(0, 0)))()
			expectEntry(t, c, cluster.Entry[int]{})
		})
	}
}

func TestEditKeepsAValueWithoutEnd(t *testing.T) {
	onEachNode(t, cluster.Options[int]{}, func(t *harness.Bubble, c *cluster.Cache[int]) {
		mustSet(t, c, 1)
		editing(t, harness.OpenEach(t, []*cluster.Node{harness.NodeOf(c)}, "c", cluster.Options[int]{TTL: time.Minute})[0], addOne)()
		expectEntry(t, c, cluster.Entry[int]{Value: 2, Found: true})
	})
}

func TestEditOfAValueThatExpiresMeanwhile(t *testing.T) {
	onEachNode(t, cluster.Options[int]{}, func(t *harness.Bubble, c *cluster.Cache[int]) {
		mustSet(t, c, 10, cluster.TTL(5*time.Millisecond))
		editing(t, c, func(e *cluster.Entry[int]) (bool, error) {
			time.Sleep(10 * time.Millisecond)
			return addOne(e)
		})()
		expectEntry(t, c, cluster.Entry[int]{Value: 1, Found: true})
	})
}

func TestEditThatWritesNothing(t *testing.T) {
	onEachNode(t, cluster.Options[int]{}, func(t *harness.Bubble, c *cluster.Cache[int]) {
		mustSet(t, c, 1)
		for _, want := range []error{nil, errSoldOut} {
			err := c.Edit(context.Background(), "k", func(e *cluster.Entry[int]) (bool, error) {
				e.Value = 99
				return want != nil, want
			})
			if err != want {
				t.Errorf("Edit returns %v; want %v", err, want)
			}
		}
		if item, _ := c.Read(context.Background(), "k"); item.Value != 1 || item.Source.String() == "near" || c.Stats().Writes != 1 {
			t.Errorf("after %d writes the key is %+v; want one write, and no near copy", c.Stats().Writes, item)
		}
	})
}

// The first caller takes a lock, but its write is refused. So the second must not find the lock taken.
func TestEditWritesNothingOverALostValue(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := withValue(t, cluster.Options[int]{}, 0)
		rewrite := sync.OnceFunc(func() { mustSet(t, c, 5) })
		var seen int
		editsInOneRound(t, c,
			func(e *cluster.Entry[int]) (bool, error) {
				defer rewrite()
				e.Value++
				return e.Value == 1, nil
			},
			func(e *cluster.Entry[int]) (bool, error) { seen = e.Value; return false, nil },
		)
		if seen != 5 {
			t.Errorf("the caller has seen %d, which was never stored", seen)
		}
	})
}

// The second caller keeps an end that the owner does not have yet.
func TestEditsShareAWrite(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := withValue(t, cluster.Options[int]{}, 1)
		before, _ := c.Read(context.Background(), "k")
		end := time.Now().Add(time.Hour)
		editsInOneRound(t, c, addOne, expireAt(end), addOne, func(e *cluster.Entry[int]) (bool, error) {
			if now, _ := c.Read(context.Background(), "k"); now.Version != before.Version || !e.Expires.Equal(end) {
				t.Errorf("the key is %+v, and the function gets %+v", now, e)
			}
			return addOne(e)
		})
		expectEntry(t, c, cluster.Entry[int]{Value: 4, Found: true, Expires: end})
	})
}

func TestEditLeavesATombstone(t *testing.T) {
	for name, editors := range map[string][]editor{
		"a deletion":             {deleteIt},
		"a value and a deletion": {addOne, deleteIt},
		"an end that has passed": {expireAt(time.Unix(1, 0))},
	} {
		harness.Virtual(t, func(t *harness.Bubble) {
			c := withValue(t, cluster.Options[int]{KeepDeleted: time.Minute}, 1)
			editsInOneRound(t, c, editors...)
			if err := c.Set(context.Background(), "k", 7); err != cluster.ErrDeleted {
				t.Errorf("after %s a Set returns %v", name, err)
			}
		})
	}
}

func TestEditKeepsTags(t *testing.T) {
	o := cluster.Options[int]{Tags: func(_ string, v int) []string { return []string{fmt.Sprint("is ", v)} }}
	onEachNode(t, o, func(t *harness.Bubble, c *cluster.Cache[int]) {
		for tag, want := range map[string]int{"given": 0, "is 1": 41, "is 40": 41, "is 41": 0} {
			mustSet(t, c, 1, cluster.Tags("given"))
			for range 20 { // more than a value may have tags
				editsInOneRound(t, c, addOne, addOne)
			}
			if err := c.InvalidateTags(context.Background(), tag); err != nil {
				t.Fatal(err)
			}
			harness.ExpectValue(t, c, want)
		}
	})
}

func TestEditLoads(t *testing.T) {
	var failure error
	o := cluster.Options[int]{Load: func(context.Context, string) (int, error) { return 10, failure }}
	onEachNode(t, o, func(t *harness.Bubble, c *cluster.Cache[int]) {
		failure = errSoldOut
		if err := c.Edit(context.Background(), "k", addOne); !errors.Is(err, errSoldOut) {
			t.Errorf("Edit returns %v", err)
		}
		for _, step := range []struct {
			loaded error
			want   int
		}{{nil, 11}, {cluster.ErrNotFound, 1}} {
			failure = step.loaded
			editing(t, c, addOne)()
			harness.ExpectValue(t, c, step.want)
			editing(t, c, deleteIt)()
		}
	})
}

// The loader's value does not fit. The result of the Edit still gets the cache's TTL.
func TestEditOfALoadedValueThatWasNotStored(t *testing.T) {
	o := cluster.Options[int]{
		TTL:  time.Minute,
		Load: func(context.Context, string) (int, error) { return 17, nil },
		Tags: func(_ string, v int) []string { return articleTags("", article{Tags: v}) },
	}
	onEachNode(t, o, func(t *harness.Bubble, c *cluster.Cache[int]) {
		end := time.Now().Add(time.Minute)
		editing(t, c, func(e *cluster.Entry[int]) (bool, error) { e.Value -= 10; return true, nil })()
		expectEntry(t, c, cluster.Entry[int]{Value: 7, Found: true, Expires: end})
	})
}

// A value of another type counts as none, so its end does not pass to the new one.
func TestEditOverAnUndecodableValue(t *testing.T) {
	onEachNode(t, cluster.Options[int]{}, func(t *harness.Bubble, c *cluster.Cache[int]) {
		if err := harness.OpenBytes(t, harness.NodeOf(c), "c").Set(context.Background(), "k", []byte("text"), cluster.TTL(time.Hour)); err != nil {
			t.Fatal(err)
		}
		editing(t, c, addOne)()
		expectEntry(t, c, cluster.Entry[int]{Value: 1, Found: true})
	})
}
