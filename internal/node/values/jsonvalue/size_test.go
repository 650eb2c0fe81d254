package jsonvalue

import (
	"reflect"
	"strings"
	"testing"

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
