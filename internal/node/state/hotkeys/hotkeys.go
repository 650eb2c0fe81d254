// Package hotkeys counts the keys that the application reads most. It calls only the clock.
package hotkeys

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// Counter counts the reads of one node. All methods may be called from any goroutine.
type Counter struct {
	clock *hlc.Clock

	hot atomic.Pointer[tally] // nil while nobody calls List
}

// New returns a counter that is idle.
func New(clock *hlc.Clock) *Counter { return &Counter{clock: clock} }

// HotKey is a key that the application reads often.
type HotKey struct {
	Cache string
	Key   string
	Reads float64 // a second, at least
}

const (
	// maxTallied is how many keys are counted at a time.
	maxTallied = 256
	// maxNoted is about how many reads are counted a second. If there are more, only some are counted.
	maxNoted = 1000
	// tallyOver is the longest time over which reads are counted. Then the older ones lose half
	// their weight.
	tallyOver = 20 * time.Second
	// tallyFor is how long reads are counted after the last call of List.
	tallyFor = time.Minute
)

// Counts reports whether reads are being counted.
func (c *Counter) Counts() bool { return c.hot.Load() != nil }

// Free forgets all counts.
func (c *Counter) Free() { c.hot.Store(nil) }

// List returns the keys that are read most, the hottest first. Counting starts with the first call, which returns nothing.
func (c *Counter) List() []HotKey {
	now := c.clock.Uptime()
	t := c.hot.Load()
	if t == nil {
		t = &tally{counts: make(map[HotKey]float64), since: now, second: now}
		t.every.Store(1)
		c.hot.Store(t)
	}
	t.until.Store(int64(now + tallyFor))
	return t.list(now)
}

// NoteRead counts a read or an edit of the application while somebody calls List.
func (c *Counter) NoteRead(cacheName, key string) {
	if t := c.hot.Load(); t != nil {
		c.tallyRead(t, cacheName, key)
	}
}

//go:noinline
func (c *Counter) tallyRead(t *tally, cacheName, key string) {
	if every := t.every.Load(); every > 1 && rand.Uint32N(every) > 0 {
		return
	}
	if cacheName == registry.MarksCache { // the node reads it, and not the application
		return
	}
	now := c.clock.Uptime()
	if int64(now) > t.until.Load() {
		c.hot.CompareAndSwap(t, nil)
		return
	}
	t.add(now, HotKey{Cache: cacheName, Key: key})
}

// tally counts the most frequent keys of a stream in little memory. Where there is no room for a
// key, all others lose as much as that one would get (Misra and Gries, 1982). So the counts are never
// too high.
type tally struct {
	until atomic.Int64  // when it ends, by the node's clock
	every atomic.Uint32 // one of so many reads is noted

	mu     sync.Mutex // guards what follows
	counts map[HotKey]float64
	since  time.Duration // the counts are of the time since then
	second time.Duration // the beginning of the present second
	noted  int           // reads since then
	single float64       // the most that a count may have from one read
}

func (t *tally) add(now time.Duration, k HotKey) {
	if !t.mu.TryLock() { // there are enough other reads
		return
	}
	defer t.mu.Unlock()
	weight := t.every.Load()
	if now-t.second >= time.Second {
		t.second, t.noted = now, 0
		t.every.Store(1)
	} else if t.noted++; t.noted%maxNoted == 0 {
		t.every.Store(2 * weight)
	}
	t.age(now)
	t.single = max(t.single, float64(weight))
	count, ok := t.counts[k]
	switch {
	case ok:
	case len(t.counts) < maxTallied:
		k = HotKey{Cache: strings.Clone(k.Cache), Key: strings.Clone(k.Key)} // they may be parts of something long
	default:
		t.reduce(func(count float64) float64 { return count - float64(weight) })
		return
	}
	t.counts[k] = count + float64(weight)
}

func (t *tally) age(now time.Duration) {
	if span := now - t.since; span > tallyOver {
		t.since += span / 2
		t.single /= 2
		t.reduce(func(count float64) float64 { return count / 2 })
	}
}

// reduce changes all counts, and removes the keys that have none left.
func (t *tally) reduce(f func(float64) float64) {
	for k, count := range t.counts {
		if t.counts[k] = f(count); t.counts[k] < 0.5 {
			delete(t.counts, k)
		}
	}
}

// list returns the keys that were noted more than once.
func (t *tally) list(now time.Duration) []HotKey {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.age(now)
	var list []HotKey
	for k, count := range t.counts {
		if count > t.single {
			k.Reads = count / max(now-t.since, time.Second).Seconds()
			list = append(list, k)
		}
	}
	slices.SortFunc(list, func(a, b HotKey) int {
		return cmp.Or(cmp.Compare(b.Reads, a.Reads), cmp.Compare(a.Cache, b.Cache), cmp.Compare(a.Key, b.Key))
	})
	return list
}
