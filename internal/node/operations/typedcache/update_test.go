//go:build long

package typedcache_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/permits"
	"github.com/peercache/peercache/internal/node/operations/typedcache"
	"github.com/peercache/peercache/tests/tools/harness"
)

// inOneRound queues calls of Update for the key "k" in their order, and then lets them run.
func inOneRound[V any](c *cluster.Cache[V], calls ...func()) {
	inOneRoundOf(c, node.Behind(c).Core(), calls)
}

func inOneRoundOf[V any](c *cluster.Cache[V], scope any, calls []func()) {
	ns, _ := register(c)
	q, _ := ns.Updates.Join(tasks.QueueKey{Scope: scope, Key: "k"})
	var running sync.WaitGroup
	for _, call := range calls {
		running.Go(call)
		synctest.Wait()
	}
	q.Release()
	running.Wait()
}

// withValue returns a cache on one of two nodes in which "k" has a value.
func withValue[V any](t *harness.Bubble, o cluster.Options[V], v V) *cluster.Cache[V] {
	c := harness.OpenEach(t, harness.StartNodes(t, 2, nil), "c", o)[0]
	if err := c.Set(context.Background(), "k", v); err != nil {
		t.Fatal(err)
	}
	return c
}

// expectUpdate returns a call of Update that must have a result, or an error.
func expectUpdate(ctx context.Context, t testing.TB, c *cluster.Cache[int], f func(int, bool) (int, error), want int, wantErr error, opts ...cluster.SetOption) func() {
	return func() {
		if v, err := c.Update(ctx, "k", f, opts...); !errors.Is(err, wantErr) || err == nil && v != want {
			t.Errorf("Update returns %d, %v; want %d, %v", v, err, want, wantErr)
		}
	}
}

var errSoldOut = errors.New("sold out")

// Each caller has its own result and error. The value gets the options of the last one that writes.
func TestUpdatesShareAWrite(t *testing.T) { harness.Virtual(t, testUpdatesShareAWrite) }

func testUpdatesShareAWrite(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[int]{Tags: func(_ string, v int) []string { return []string{fmt.Sprint("is ", v)} }}, 10)
	refuse := func(int, bool) (int, error) { return 99, errSoldOut }
	inOneRound(c,
		expectUpdate(ctx, t, c, refuse, 0, errSoldOut),
		expectUpdate(ctx, t, c, increment, 11, nil, cluster.TTL(time.Second), cluster.Tags("first")),
		expectUpdate(ctx, t, c, refuse, 0, errSoldOut),
		expectUpdate(ctx, t, c, increment, 0, cluster.ErrTooLarge, cluster.Tags(articleTags("", article{Tags: 16})...)),
		expectUpdate(ctx, t, c, func(n int, _ bool) (int, error) {
			harness.ExpectValue(t, c, 10) // the first result is not stored yet
			return n + 1, nil
		}, 12, nil, cluster.TTL(time.Hour)),
		expectUpdate(ctx, t, c, refuse, 0, errSoldOut, cluster.TTL(time.Second)),
	)
	if s := c.Stats(); s.Writes != 4 || s.FailedWrites != 1 {
		t.Errorf("%d writes were counted, %d failed; want 4 and 1", s.Writes, s.FailedWrites)
	}
	time.Sleep(time.Minute)
	for _, step := range []struct {
		tag  string
		want int
	}{{"first", 12}, {"is 11", 12}, {"is 12", 0}} {
		if err := c.InvalidateTags(ctx, step.tag); err != nil {
			t.Fatal(err)
		}
		harness.ExpectValue(t, c, step.want)
	}
}

// An error of f counts only if the value that f has seen is stored.
func TestUpdateErrorOverALostValue(t *testing.T) { harness.Virtual(t, testUpdateErrorOverALostValue) }

func testUpdateErrorOverALostValue(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[int]{}, 1)
	restock := sync.OnceValue(func() error { return c.Set(ctx, "k", 10) })
	sell := func() {
		if _, err := c.Update(ctx, "k", func(n int, _ bool) (int, error) {
			if n == 0 {
				return 0, errSoldOut
			}
			return n - 1, restock()
		}); err != nil {
			t.Error(err)
		}
	}
	inOneRound(c, sell, sell)
	harness.ExpectValue(t, c, 8)
}

// A caller does not get a value that was read before its call began.
func TestUpdateSeesAnEarlierSet(t *testing.T) { harness.Virtual(t, testUpdateSeesAnEarlierSet) }

func testUpdateSeesAnEarlierSet(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[int]{}, 1)
	var later sync.WaitGroup
	expectUpdate(ctx, t, c, func(int, bool) (int, error) {
		err := c.Set(ctx, "k", 2)
		later.Go(expectUpdate(ctx, t, c, func(n int, _ bool) (int, error) {
			if n != 2 {
				return 0, errSoldOut
			}
			return 3, nil
		}, 3, nil))
		synctest.Wait()
		return 0, errors.Join(err, errSoldOut)
	}, 0, errSoldOut)()
	later.Wait()
}

// The first value of a key is refused if its tag was invalidated meanwhile, whatever follows it.
func TestUpdateOfAMissHasItsOwnTags(t *testing.T) { harness.Virtual(t, testUpdateOfAMissHasItsOwnTags) }

func testUpdateOfAMissHasItsOwnTags(t *harness.Bubble) {
	ctx := context.Background()
	c := harness.OpenEach(t, harness.StartNodes(t, 2, nil), "c", cluster.Options[int]{})[0]
	source := 100
	logOut := sync.OnceValue(func() error {
		source = 0
		return c.InvalidateTags(ctx, "user")
	})
	update := func(f func(int, bool) (int, error), opts ...cluster.SetOption) func() {
		return func() { _, _ = c.Update(ctx, "k", f, opts...) }
	}
	inOneRound(c, update(func(n int, _ bool) (int, error) {
		n += source
		return n, logOut()
	}, cluster.Tags("user")), update(increment))
	harness.ExpectValue(t, c, 1)
}

// A function gets the result of the one before as a Get would, and shares no memory with its caller.
func TestUpdateGetsADecodedValue(t *testing.T) { harness.Virtual(t, testUpdateGetsADecodedValue) }

func testUpdateGetsADecodedValue(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[map[string]any]{}, nil)
	inOneRound(c, func() {
		_, _ = c.Update(ctx, "k", func(map[string]any, bool) (map[string]any, error) { return map[string]any{"stock": 3}, nil })
	}, func() {
		v, err := c.Update(ctx, "k", func(old map[string]any, _ bool) (map[string]any, error) { return old, nil })
		if v["stock"] != 3.0 {
			t.Errorf("got a %T, %v; want a float64", v["stock"], err)
		}
	})
	raw := harness.OpenEach(t, []*cluster.Node{harness.NodeOf(c)}, "raw", cluster.Options[[]byte]{Clone: slices.Clone[[]byte]})[0]
	if err := raw.Set(ctx, "k", nil); err != nil {
		t.Fatal(err)
	}
	inOneRound(raw, func() {
		_, _ = raw.Update(ctx, "k", func([]byte, bool) ([]byte, error) { return []byte("good"), nil })
	}, func() {
		_, _ = raw.Update(ctx, "k", func(old []byte, _ bool) ([]byte, error) { return append(old[:0], "bad"...), errSoldOut })
	})
	if v, err := raw.Get(ctx, "k"); string(v) != "good" {
		t.Errorf("got %q, %v", v, err)
	}
}

// A panic reaches the caller of f, and the other callers go on.
func TestUpdateWhoseFunctionDoesNotReturn(t *testing.T) {
	harness.Virtual(t, testUpdateWhoseFunctionDoesNotReturn)
}

func testUpdateWhoseFunctionDoesNotReturn(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[int]{}, 0)
	ends := func(how func(), want any) func() {
		return func() {
			defer func() {
				if p := recover(); p != want {
					t.Errorf("recovered %v, want %v", p, want)
				}
			}()
			_, err := c.Update(ctx, "k", func(int, bool) (int, error) {
				how()
				return 99, nil
			})
			t.Errorf("Update has returned %v", err)
		}
	}
	begun := time.Now()
	inOneRound(c, ends(runtime.Goexit, nil), expectUpdate(ctx, t, c, increment, 1, nil),
		ends(func() { panic("boom") }, "boom"), expectUpdate(ctx, t, c, increment, 2, nil))
	if took := time.Since(begun); took >= typedcache.QuickFor {
		t.Errorf("the others took %v", took)
	}
}

// The end of a context affects only its own call.
func TestUpdateWhoseContextEnds(t *testing.T) { harness.Virtual(t, testUpdateWhoseContextEnds) }

func testUpdateWhoseContextEnds(t *harness.Bubble) {
	c := withValue(t, cluster.Options[int]{}, 0)
	queued, cancelQueued := context.WithCancel(context.Background())
	inside, cancelInside := context.WithCancel(context.Background())
	writer, cancelWriter := context.WithCancel(context.Background())
	inOneRound(c,
		expectUpdate(queued, t, c, increment, 0, context.Canceled),
		cancelQueued,
		expectUpdate(context.Background(), t, c, increment, 1, nil),
		expectUpdate(inside, t, c, func(int, bool) (int, error) {
			cancelInside()
			return 99, nil
		}, 0, context.Canceled),
		expectUpdate(writer, t, c, increment, 0, context.Canceled), // its result is stored all the same
		expectUpdate(context.Background(), t, c, func(int, bool) (int, error) {
			cancelWriter()
			synctest.Wait()
			return 0, errSoldOut
		}, 0, errSoldOut),
	)
	harness.ExpectValue(t, c, 2)
}

// The others do not wait for a slow function. Its result is stored if the key has not changed.
func TestSlowUpdate(t *testing.T) { harness.Virtual(t, testSlowUpdate) }

func testSlowUpdate(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[int]{}, 0)
	runs := 0
	slow := func(n int, _ bool) (int, error) {
		runs++
		time.Sleep(time.Second)
		return n + 10, nil
	}
	inOneRound(c, expectUpdate(ctx, t, c, increment, 1, nil), expectUpdate(ctx, t, c, slow, 11, nil))
	soon, cancel := context.WithTimeout(ctx, 2*typedcache.QuickFor)
	defer cancel()
	inOneRound(c, expectUpdate(soon, t, c, increment, 12, nil), expectUpdate(ctx, t, c, slow, 23, nil), expectUpdate(soon, t, c, increment, 13, nil))
	if runs != 3 {
		t.Errorf("the slow function ran %d times, want 3", runs)
	}
}

// A function that takes longer than the others wait at first still gets through among quick ones.
func TestSlowUpdateAmongQuickOnes(t *testing.T) { harness.Virtual(t, testSlowUpdateAmongQuickOnes) }

func testSlowUpdateAmongQuickOnes(t *harness.Bubble) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	c := withValue(t, cluster.Options[int]{}, 0)
	takes := func(d time.Duration) error {
		_, err := c.Update(ctx, "k", func(n int, _ bool) (int, error) {
			time.Sleep(d)
			return n + 1, nil
		})
		return err
	}
	var quick sync.WaitGroup
	quick.Go(func() {
		for takes(time.Millisecond) == nil {
		}
	})
	if err := takes(3 * typedcache.QuickFor); err != nil {
		t.Error(err)
	}
	cancel()
	quick.Wait()
}

func TestUpdateInsideUpdate(t *testing.T) { harness.Virtual(t, testUpdateInsideUpdate) }

func testUpdateInsideUpdate(t *harness.Bubble) {
	ctx := context.Background()
	c := withValue(t, cluster.Options[int]{}, 0)
	inner := sync.OnceFunc(expectUpdate(ctx, t, c, increment, 1, nil))
	expectUpdate(ctx, t, c, func(n int, _ bool) (int, error) {
		inner()
		return n + 10, nil
	}, 11, nil)()
}

func TestUpdateBelowTheFence(t *testing.T) { harness.Virtual(t, testUpdateBelowTheFence) }

func testUpdateBelowTheFence(t *harness.Bubble) {
	c := harness.OpenEach(t, []*cluster.Node{harness.BeginNode(t, "n1", nil, func(c *cluster.Config) { c.Fence = 2 })}, "c", cluster.Options[int]{})[0]
	expectUpdate(context.Background(), t, c, func(int, bool) (int, error) { return 0, errSoldOut }, 0, cluster.ErrUnavailable)()
}

// A full queue refuses further calls, and Close ends those that wait.
func TestUpdateQueueIsBounded(t *testing.T) { harness.Virtual(t, testUpdateQueueIsBounded) }

func testUpdateQueueIsBounded(t *harness.Bubble) {
	ctx := context.Background()
	c := harness.OpenEach(t, harness.StartNodes(t, 1, nil), "c", cluster.Options[int]{Load: func(ctx context.Context, _ string) (int, error) {
		<-ctx.Done()
		return 0, ctx.Err()
	}})[0]
	var calls sync.WaitGroup
	for range 1 + tasks.MaxQueued {
		calls.Go(expectUpdate(ctx, t, c, increment, 0, cluster.ErrClosed))
	}
	synctest.Wait()
	expectUpdate(ctx, t, c, increment, 0, cluster.ErrOverloaded)()
	if err := harness.NodeOf(c).Close(); err != nil {
		t.Error(err)
	}
	calls.Wait()
}

func TestMalformedRequestForAPermit(t *testing.T) { harness.Virtual(t, testMalformedRequestForAPermit) }

func testMalformedRequestForAPermit(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	for _, request := range []string{"", "\x01short", "\x09 has no known first byte"} {
		if _, err := node.Of(nodes[0]).Asks.Ask(context.Background(), "n2", permits.PermitService, request); err == nil {
			t.Errorf("%q was accepted", request)
		}
	}
}
