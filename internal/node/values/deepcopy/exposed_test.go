package deepcopy

import (
	"reflect"
	"runtime/debug"
	"testing"
)

func copyOf[V any](v V) V {
	own := v
	Exposed(reflect.ValueOf(&own).Elem(), reflect.ValueOf(&v).Elem())
	return own
}

// link refers to the next one in one of several ways.
type link struct {
	Place     int
	Shared    *link
	ByPointer *link
	BySlice   []link
	ByMap     map[int]link
	ByAny     any
}

func TestLongChainDoesNotOverflowTheStack(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(1 << 20)) // so that a short test stands for a chain of millions
	const length = 5000
	for name, way := range map[string]struct {
		before func(next link) link
		next   func(link) link
	}{
		"pointers": {func(next link) link { return link{ByPointer: &next} }, func(l link) link { return *l.ByPointer }},
		"slices":   {func(next link) link { return link{BySlice: []link{next}} }, func(l link) link { return l.BySlice[0] }},
		"maps":     {func(next link) link { return link{ByMap: map[int]link{0: next, 1: {}}} }, func(l link) link { return l.ByMap[0] }},
		"any":      {func(next link) link { return link{ByAny: &next} }, func(l link) link { return *l.ByAny.(*link) }},
	} {
		shared := new(link)
		var original link
		for place := range length {
			original = way.before(original)
			original.Place, original.Shared = place, shared
		}
		own := copyOf(original)
		ownShared := own.Shared
		for place := length - 1; place >= 0; place-- {
			if own.Place != place || own.Shared != ownShared || own.Shared == shared {
				t.Fatalf("%s: link %d is not a deep copy", name, place)
			}
			own = way.next(own)
		}
	}
}

// GORM's Preload gives all rows with the same author a shallow copy of that author.
func TestLargeSliceOfManyRowsIsCopiedOnce(t *testing.T) {
	type author struct{ Picture []byte }
	picture := make([]byte, 10_000)
	own := copyOf([]author{{picture}, {picture}})
	if &own[0].Picture[0] != &own[1].Picture[0] || &own[0].Picture[0] == &picture[0] {
		t.Error("want one copy of the picture")
	}
}
