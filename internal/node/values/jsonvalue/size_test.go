//go:build long

package jsonvalue

import (
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/values/heapsize"
)

// sized returns a function that decodes a document, and returns the value and its Size.
func sized[V any](doc string) func() (any, int64) {
	typ := For(reflect.TypeFor[V]())
	return func() (any, int64) {
		var v V
		if err := typ.Unmarshal([]byte(doc), &v); err != nil {
			panic(err)
		}
		size, _ := typ.Size(&v, len(doc))
		return v, size
	}
}

var shared = make([]string, 100_000)

// sharing points to memory of the whole program.
type sharing struct{ All *[]string }

func (s sharing) MarshalText() ([]byte, error) { return []byte("x"), nil }

func (s *sharing) UnmarshalText([]byte) error {
	s.All = &shared
	return nil
}

func TestSizeDoesNotFollowUnmarshalers(t *testing.T) {
	type pointer *sharing
	type embeds struct{ sharing }
	for name, build := range map[string]func() (any, int64){
		"the value":       sized[sharing](`"x"`),
		"a pointer":       sized[**sharing](`"x"`),
		"a named pointer": sized[[]pointer](`[null]`),
		"a field":         sized[struct{ A, B sharing }](`{"A":"x"}`),
		"embedded":        sized[[1]embeds](`["x"]`),
		"unnamed":         sized[*struct{ sharing }](`"x"`),
		"an element":      sized[map[int][]sharing](`{"1":["x"]}`),
		"a key":           sized[map[sharing]int](`{"x":1}`),
	} {
		if _, got := build(); got > 1000 {
			t.Errorf("%s: %d bytes", name, got)
		}
	}
	doc := `"` + strings.Repeat("x", 1000) + `"`
	if _, got := sized[sharing](doc)(); got != heapsize.Estimate(reflect.TypeFor[sharing](), len(doc)) {
		t.Errorf("an unmarshaler's %d bytes are charged as %d", len(doc), got)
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

func TestSizeIsCloseToTheHeap(t *testing.T) {
	type line struct {
		Name  string
		Count int
		When  time.Time
		Next  *line
	}
	type large struct{ N [40]int }
	type locked struct {
		sync.Mutex
		Lines []line
	}
	type Large large
	long := `"` + strings.Repeat("x", 5000) + `"`
	for name, build := range map[string]func() (any, int64){
		"struct":          sized[line](`{"Name":"a name of some length","When":"2020-01-01T00:00:00Z","Next":{"Name":"other"}}`),
		"pointers":        sized[[]*line](`[` + repeat(50, `{"Name":"name %d"}`) + `]`),
		"empty structs":   sized[[]line](`[` + repeat(50, `{"x":%d}`) + `]`),
		"numbers":         sized[[]int](`[` + repeat(300, `%d`) + `]`),
		"strings":         sized[[]string](`[` + repeat(100, `"Permission%d"`) + `]`),
		"small map":       sized[map[string]string](`{"name":"a value","other":"another value"}`),
		"map":             sized[map[string]int](`{` + repeat(100, `"key%d":1`) + `}`),
		"large map":       sized[map[string]int](`{` + repeat(2500, `"key%d":1`) + `}`),
		"map of large":    sized[map[string]large](`{` + repeat(20, `"key%d":{}`) + `}`),
		"any":             sized[any](`[` + repeat(20, `{"id":%d,"tags":["one","two"],"ok":true,"text":"some words"}`) + `]`),
		"zones":           sized[[]time.Time](`[` + repeat(50, `"%d-01-01T00:00:00+05:30"`) + `]`),
		"lock":            sized[*locked](`{"Lines":[` + repeat(50, `{"x":%d}`) + `]}`),
		"locks in a map":  sized[map[string]*locked](`{` + repeat(20, `"key%d":{"Lines":[{},{},{},{}]}`) + `}`),
		"embedded":        sized[struct{ *Large }](`{"N":[1]}`),
		"raw":             sized[[]json.RawMessage](`[` + long + `]`),
		"long chain":      sized[line](strings.Repeat(`{"Next":`, 5000) + `{}` + strings.Repeat(`}`, 5000)),
		"text in a field": sized[line](`{"Name":` + long + `}`),
		"text beside an unmarshaler": sized[struct {
			Name string
			In   sharing
		}](`{"In":"x","Name":` + long + `}`),
	} {
		_, estimate := build()
		kept := make([]any, 2<<20/estimate)
		before := heap()
		for i := range kept {
			kept[i], _ = build()
		}
		measured := (heap() - before) / int64(len(kept))
		runtime.KeepAlive(kept)
		t.Logf("%s: %d, measured %d", name, estimate, measured)
		if 5*estimate < 4*measured || 3*estimate > 4*measured {
			t.Errorf("%s: Size returns %d bytes, and the heap has %d", name, estimate, measured)
		}
	}
}
