package heapsize

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func decode[V any](doc string) func() any {
	return func() any {
		var v V
		if err := json.Unmarshal([]byte(doc), &v); err != nil {
			panic(err)
		}
		return v
	}
}

func repeat(n int, format string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i+1000)
	}
	return strings.Join(parts, ",")
}

func heap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestOfIsCloseToTheHeap(t *testing.T) {
	type line struct {
		Name  string
		Count int
		When  time.Time
		Next  *line
	}
	type large struct{ N [40]int }
	lines := decode[[]line](`[` + repeat(50, `{"Name":"name %d"}`) + `]`)
	type locked struct {
		sync.Mutex
		Lines []line
	}
	type hides struct {
		mu     *sync.RWMutex
		byName map[string]any
		last   atomic.Pointer[line]
		cached atomic.Value
		lines  sync.Map
		shared *locked
		format func(string) string
	}
	shared := &locked{Lines: make([]line, 1000)}
	for name, build := range map[string]func() any{
		"struct":         decode[line](`{"Name":"a name of some length","When":"2020-01-01T00:00:00Z","Next":{"Name":"other"}}`),
		"pointers":       decode[[]*line](`[` + repeat(50, `{"Name":"name %d"}`) + `]`),
		"empty structs":  decode[[]line](`[` + repeat(50, `{"x":%d}`) + `]`),
		"numbers":        decode[[]int](`[` + repeat(300, `%d`) + `]`),
		"strings":        decode[[]string](`[` + repeat(100, `"Permission%d"`) + `]`),
		"small map":      decode[map[string]string](`{"name":"a value","other":"another value"}`),
		"map":            decode[map[string]int](`{` + repeat(100, `"key%d":1`) + `}`),
		"large map":      decode[map[string]int](`{` + repeat(2500, `"key%d":1`) + `}`),
		"map of large":   decode[map[string]large](`{` + repeat(20, `"key%d":{}`) + `}`),
		"any":            decode[any](`[` + repeat(20, `{"id":%d,"tags":["one","two"],"ok":true,"text":"some words"}`) + `]`),
		"zones":          decode[[]time.Time](`[` + repeat(50, `"%d-01-01T00:00:00+05:30"`) + `]`),
		"lock":           decode[*locked](`{"Lines":[` + repeat(50, `{"x":%d}`) + `]}`),
		"locks in a map": decode[map[string]*locked](`{` + repeat(20, `"key%d":{"Lines":[{},{},{},{}]}`) + `}`),
		"unexported map": func() any { return struct{ m map[int]any }{map[int]any{1: lines(), 2: lines()}} },
		"own and shared": func() any {
			return &hides{mu: new(sync.RWMutex), byName: map[string]any{"a": lines(), "b": shared}, shared: shared, format: strings.ToLower}
		},
		"atomics": func() any {
			h := new(hides)
			h.last.Store(&line{Name: strings.Repeat("x", 4000)})
			h.cached.Store(lines())
			return h
		},
		"sync.Map": func() any {
			h := new(hides)
			for i := range 100 {
				h.lines.Store(fmt.Sprint("key", i), &line{Name: fmt.Sprint("name ", i)})
			}
			return h
		},
		"long chain": func() any {
			var first *line
			for range 3 * maxDepth {
				first = &line{Next: first}
			}
			return first
		},
		"text in a field": decode[line](`{"Name":"` + strings.Repeat("x", 5000) + `"}`),
	} {
		estimate, ok := Of(build(), 0, build)
		if !ok {
			t.Fatalf("%s: the size is not known", name)
		}
		kept := make([]any, 4<<20/estimate)
		before := heap()
		for i := range kept {
			kept[i] = build()
		}
		measured := (heap() - before) / int64(len(kept))
		runtime.KeepAlive(kept)
		t.Logf("%s: %d, measured %d", name, estimate, measured)
		if 5*estimate < 4*measured || 3*estimate > 4*measured {
			t.Errorf("%s: Of returns %d bytes, and the heap has %d", name, estimate, measured)
		}
	}
}

func TestOfCountsABlockOnce(t *testing.T) {
	type node struct {
		next *node
		text []byte
	}
	text := make([]byte, 1000)
	ring := &node{text: text}
	ring.next = ring
	for range 100 {
		ring.next = &node{ring.next, text}
	}
	if got, _ := Of(ring, 0, nil); got < 4200 || got > 4400 {
		t.Errorf("a ring of 101 nodes of 32 bytes that share 1,000 bytes takes %d", got)
	}
	if got, _ := Of(nil, 0, nil); got != 0 {
		t.Errorf("nil takes %d bytes", got)
	}
}

// Without the race detector, Go ends the process if the walk ranges over a map that changes.
func TestOfLeavesSharedStateAlone(t *testing.T) {
	type rates struct {
		mu     sync.Mutex
		ByName map[int]string
	}
	shared := &rates{ByName: map[int]string{}}
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := range 20_000 {
			shared.mu.Lock()
			shared.ByName[i] = "rate"
			shared.mu.Unlock()
		}
	})
	defer writer.Wait()
	for range 20_000 {
		v := func() any { return struct{ Rates *rates }{shared} }
		if got, ok := Of(v(), 0, v); got > 100 || !ok {
			t.Fatalf("the value takes %d bytes", got)
		}
	}
}

func TestOfSaysWhatItCannotKnow(t *testing.T) {
	type guarded struct {
		mu   sync.Mutex
		text []byte
	}
	for name, build := range map[string]func() any{
		"closure": func() any {
			text := make([]byte, 1000)
			return func() []byte { return text }
		},
		"held lock": func() any {
			g := &guarded{text: make([]byte, 1000)}
			g.mu.Lock()
			return g
		},
	} {
		if got, ok := Of(build(), 0, build); ok {
			t.Errorf("%s: Of claims %d bytes", name, got)
		}
	}
}
