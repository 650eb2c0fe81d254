//go:build long

package local_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

func secondNow() int { return int(time.Now().Unix()) }

// backlog has a cache with a Fresh of 10 s, whose values are the second of their query.
type backlog struct {
	*cache
	log harness.NodeLog
}

func newBacklog(t *testing.T, keys int, refreshTakes func(key int) time.Duration) *backlog {
	var isFilled atomic.Bool
	b := new(backlog)
	load := func(ctx context.Context, key int) (int, error) {
		if !isFilled.Load() {
			return secondNow(), nil
		}
		return returnsAfter(refreshTakes(key), secondNow())(ctx)
	}
	b.cache = open(t, clustertest.Start(t, 1, harness.LogTo(&b.log))[0], options{Load: load, Fresh: 10 * time.Second})
	b.oldest(t, numbers(keys))
	isFilled.Store(true)
	return b
}

// oldest reads the keys in order, and returns the greatest age in seconds.
func (b *backlog) oldest(t *testing.T, keys []int) (age int) {
	for _, key := range keys {
		loaded, _ := b.Get(t.Context(), key)
		age = max(age, secondNow()-loaded)
	}
	return age
}

func TestFailingKeysLeavePlacesForTheOthers(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		const hanging, firstRound = 500, 330 // no key is known to fail before its first timeout
		keys, age := numbers(hanging+20), 0
		b := newBacklog(t, len(keys), func(key int) time.Duration {
			if key < hanging {
				return time.Hour
			}
			return time.Millisecond
		})
		for second := range firstRound + 100 {
			time.Sleep(time.Second)
			b.oldest(t, keys)
			if second > firstRound {
				age = max(age, b.oldest(t, keys[hanging:]))
			}
		}
		if age > 12 {
			t.Errorf("healthy values get %d s old", age)
		}
	})
}

func TestOldestValuesAreRefreshedFirst(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		keys := numbers(6000) // a round takes 75 s
		b := newBacklog(t, len(keys), func(int) time.Duration { return 200 * time.Millisecond })
		for second := 5; second <= 120; second += 5 {
			time.Sleep(5 * time.Second)
			if age := b.oldest(t, keys); age > 90 {
				t.Fatalf("a value gets %d s old", age)
			}
			if isLogged := b.log.Count("cannot keep up") > 0; second != 70 && isLogged != (second > 70) {
				t.Fatalf("after %d s the log has:\n%s", second, &b.log)
			}
		}
	})
}
