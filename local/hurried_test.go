//go:build long

package local_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// readWithin makes a GetOrLoad whose value is the second in which its query began.
func readWithin(t *testing.T, c *cache, key int, patience, queryTakes time.Duration) (age int, hasQueried bool) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	loaded, err := c.GetOrLoad(ctx, key, func(ctx context.Context) (int, error) {
		hasQueried = true
		return returnsAfter(queryTakes, secondNow())(ctx)
	})
	if err != nil {
		t.Errorf("a read with %v has failed: %v", patience, err)
	}
	return secondNow() - loaded, hasQueried
}

func TestHurriedCallersLeaveTheRefreshToOthers(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const keys, queryTakes = 20, 30 * time.Millisecond
		c, r := open(t, n, options{Fresh: 10 * time.Second}), rand.New(rand.NewPCG(1, 2))
		for key := range keys {
			readWithin(t, c, key, time.Second, queryTakes)
		}
		oldest, hurriedQueries := 0, 0
		for range 3000 {
			time.Sleep(25 * time.Millisecond)
			if _, hasQueried := readWithin(t, c, r.IntN(keys), 20*time.Millisecond, queryTakes); hasQueried {
				hurriedQueries++
			}
			age, _ := readWithin(t, c, r.IntN(keys), time.Second, queryTakes)
			oldest = max(oldest, age)
		}
		if oldest > 11 || hurriedQueries > 0 {
			t.Errorf("a patient caller got a value of %d s, and hurried ones made %d queries", oldest, hurriedQueries)
		}
	})
}

func TestPageOfDueRowsKeepsItsDeadline(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const rows, queryTakes = 40, 20 * time.Millisecond
		c := open(t, n, options{Fresh: 10 * time.Second})
		for key := range rows {
			readWithin(t, c, key, time.Second, queryTakes)
		}
		for page := range 20 {
			time.Sleep(time.Duration(11+5*page) * time.Second)
			ctx, refreshed := withDeadline(t, 500*time.Millisecond), 0
			for key := range rows {
				if got, _ := c.GetOrLoad(ctx, key, returnsAfter(queryTakes, page)); got == page {
					refreshed++
				}
			}
			if ctx.Err() != nil || refreshed != 24 {
				t.Fatalf("page %d has refreshed %d rows, and its context has the error %v", page, refreshed, ctx.Err())
			}
		}
	})
}

func TestHurriedCallerLeavesAValueOfABatch(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const patience, queryTakes = 20 * time.Millisecond, 30 * time.Millisecond
		loadMany := func(context.Context, []int) (map[int]int, error) {
			time.Sleep(queryTakes)
			return map[int]int{0: 0, 1: 0}, nil
		}
		c := open(t, n, options{Fresh: 10 * time.Second, LoadMany: loadMany})
		if _, err := c.GetMany(t.Context(), []int{0, 1}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(11 * time.Second)
		if _, hasQueried := readWithin(t, c, 0, patience, queryTakes); hasQueried {
			t.Error("a caller has queried, although its time was too short")
		}
	})
}

func TestRefreshesResumeAfterSlowQueries(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const keys = 5
		c := open(t, n, options{Fresh: 10 * time.Second})
		for key := range keys {
			readWithin(t, c, key, time.Minute, 3*time.Second)
		}
		for second := range 100 {
			time.Sleep(time.Second)
			for key := range keys {
				if age, _ := readWithin(t, c, key, time.Second, time.Millisecond); second > 61 && age > 11 {
					t.Fatalf("after %d s, a value is %d s old", second, age)
				}
			}
		}
	})
}

func TestHurriedCallersTryOnceAMinute(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const patience, queryTakes = 20 * time.Millisecond, 30 * time.Millisecond
		c := open(t, n, options{Fresh: 10 * time.Second})
		readWithin(t, c, 0, time.Second, queryTakes)
		readWithin(t, c, 1, time.Second, queryTakes)
		for tries, begun := 0, time.Now(); tries < 3; {
			time.Sleep(2 * time.Second) // a value is due up to a second early
			called := time.Now()
			if _, hasQueried := readWithin(t, c, 0, patience, queryTakes); hasQueried {
				tries++
			}
			if time.Since(called) > patience/2 || tries != int(time.Since(begun)/time.Minute) {
				t.Fatalf("after %v there were %d tries, and a hit took %v", time.Since(begun), tries, time.Since(called))
			}
		}
		if age, _ := readWithin(t, c, 1, time.Second, queryTakes); age > 1 {
			t.Error("the try has paused the refreshes of patient callers")
		}
	})
}

func TestHurriedTryCountsOnlyErrorsOfTheSource(t *testing.T) {
	isDown := func(context.Context) (int, error) { return 0, errors.New("down") }
	for failures, load := range []function{returnsAfter(30*time.Millisecond, 2), isDown} {
		onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
			c := open(t, n, options{Fresh: 2 * time.Minute})
			begin(t.Context(), c, 0, returnsAfter(30*time.Millisecond, 1)).wantValue(t, 1)
			time.Sleep(4 * time.Minute)
			begin(withDeadline(t, 50*time.Millisecond), c, 0, load).wantValue(t, 1)
			if s := c.Stats(); s.Loads != 2 || int(s.LoadFailures) != failures || int(s.RefreshFailures) != failures {
				t.Errorf("want 2 loads and %d failures, and the counters are %+v", failures, s)
			}
		})
	}
}

func TestSlowQueriesOfOtherKeysStopNoRefresh(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, options{Fresh: 10 * time.Second})
		for second := range 200 {
			if age, _ := readWithin(t, c, 0, time.Second, time.Millisecond); age > 11 {
				t.Fatalf("a value is %d s old", age)
			}
			if second%30 == 0 {
				readWithin(t, c, 100+second, time.Minute, 3*time.Second)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestCheapMissesHideNoHurriedCaller(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const queryTakes = 30 * time.Millisecond
		c := open(t, n, options{Fresh: 10 * time.Second})
		readWithin(t, c, 0, time.Second, queryTakes)
		time.Sleep(10 * time.Second)
		for key := range 20 {
			readWithin(t, c, 100+key, time.Second, time.Millisecond)
		}
		_, hasQueried := readWithin(t, c, 0, 20*time.Millisecond, queryTakes)
		if age, _ := readWithin(t, c, 0, time.Second, queryTakes); hasQueried || age > 1 {
			t.Errorf("a patient caller got a value of %d s, and the hurried one has queried: %v", age, hasQueried)
		}
	})
}

func TestNestedReadsWithTheContextOfTheRequestRecover(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c, stallEnds := open(t, n, options{}), time.Now().Add(3*time.Second)
		query := func(ctx context.Context) (int, error) {
			return returnsAfter(max(time.Until(stallEnds), 0)+time.Millisecond, 1)(ctx)
		}
		var callers sync.WaitGroup
		var failed atomic.Int64
		for key := range 2000 {
			callers.Go(func() {
				request := withDeadline(t, 5*time.Second)
				_, err := c.GetOrLoad(request, key, func(ctx context.Context) (int, error) {
					_, _ = query(ctx)
					return c.GetOrLoad(request, -key-1, query)
				})
				if err != nil {
					failed.Add(1)
				}
			})
			time.Sleep(time.Second / 400)
		}
		callers.Wait()
		if failed.Load() > 0 {
			t.Errorf("%d calls have failed", failed.Load())
		}
	})
}
