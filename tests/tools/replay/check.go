package replay

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// checkRuntime tests the parts of the runtime that the overlay changes. It runs in a bubble.
func checkRuntime() error {
	type withPointer struct {
		number int
		to     *int
	}
	return errors.Join(
		checkKeys(func(i int) int32 { return int32(i) }),
		checkKeys(func(i int) int64 { return int64(i) }),
		checkKeys(func(i int) float64 { return float64(i) }),
		checkKeys(func(i int) string { return fmt.Sprint("key", i) }),
		checkKeys(func(i int) [3]int { return [3]int{i} }),
		checkKeys(func(i int) *int { return &i }),
		checkKeys(func(int) chan int { return make(chan int) }),
		checkKeys(func(i int) any { return i }),
		checkKeys(func(i int) any { return &i }),
		checkKeys(func(i int) error { return fmt.Errorf("key %d", i) }),
		checkKeys(func(i int) struct{ to *int } { return struct{ to *int }{&i} }),
		checkKeys(func(i int) [1]*int { return [1]*int{&i} }),
		checkKeys(func(i int) withPointer { return withPointer{i, &i} }),
		checkSelect(),
		checkTimers(),
	)
}

// checkKeys stores keys in a map and a sync.Map, and deletes every other one. There are enough for a map to grow several times.
func checkKeys[K comparable](newKey func(int) K) error {
	const count = 100
	var keys []K
	plain := make(map[K]int)
	var shared sync.Map
	for i := range count {
		keys = append(keys, newKey(i))
		plain[keys[i]] = i
		shared.Store(keys[i], i)
	}
	for i := 0; i < count; i += 2 {
		delete(plain, keys[i])
		shared.Delete(keys[i])
	}
	for i, key := range keys {
		stays := i%2 == 1
		if value, ok := plain[key]; ok != stays || ok && value != i {
			return fmt.Errorf("a %T returns %d and %v for key %d", plain, value, ok, i)
		}
		if value, ok := shared.Load(key); ok != stays || ok && value != i {
			return fmt.Errorf("a sync.Map with keys of type %T returns %v and %v for key %d", key, value, ok, i)
		}
	}
	if listed := len(slices.Collect(maps.Keys(plain))); len(plain) != count/2 || listed != count/2 {
		return fmt.Errorf("a %T has the length %d, and lists %d keys, want %d", plain, len(plain), listed, count/2)
	}
	return nil
}

// checkSelect expects that a select takes each ready case sometimes, and never another one.
func checkSelect() error {
	first, second, never := make(chan int), make(chan int), make(chan int)
	close(first)
	close(second)
	var taken [3]int
	for range 100 {
		select {
		case <-first:
			taken[0]++
		case <-second:
			taken[1]++
		case <-never:
			taken[2]++
		}
	}
	if taken[0] == 0 || taken[1] == 0 || taken[2] > 0 {
		return fmt.Errorf("a select takes two ready cases and a blocked one %v times", taken)
	}
	return nil
}

// checkTimers expects that timers fire at their times, also several at one time, and that a stopped one does not.
func checkTimers() error {
	begin := time.Now()
	waits := []time.Duration{3, 1, 2, 1, 3}
	fired := make(chan time.Duration, len(waits)+1)
	note := func() { fired <- time.Since(begin) }
	time.AfterFunc(2, note).Stop()
	for _, wait := range waits {
		time.AfterFunc(wait, note)
	}
	var times []time.Duration
	for end := time.After(4); ; {
		select {
		case at := <-fired:
			times = append(times, at)
		case <-end:
			if !slices.Equal(times, slices.Sorted(slices.Values(waits))) {
				return fmt.Errorf("timers for %v fire after %v", waits, times)
			}
			return nil
		}
	}
}
