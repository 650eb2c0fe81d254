//go:build long

package jsonvalue

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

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
