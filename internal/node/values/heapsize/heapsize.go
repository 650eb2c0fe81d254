// Package heapsize says how much memory a value takes that a codec has just decoded.
package heapsize

import (
	"math/bits"
	"reflect"
	"time"
)

// expansion is how many times larger than its bytes a value is taken to be, if the application has decoded it.
const expansion = 4

// Estimate returns the memory to charge for a value of which only the type and the encoded size are known.
func Estimate(t reflect.Type, encoded int) int64 { return int64(t.Size()) + expansion*int64(encoded) }

// Of returns about how many bytes of heap *p takes, with all that it points to. A decoder has just made
// it from that many encoded bytes, and no other goroutine has it yet.
//
// isForeign reports whether an unmarshaler makes the values of a type. Such a value may point to memory that the whole
// program shares, and a map that changes during a range ends the process. So its part is estimated, and measured is false.
func Of(p any, encoded int, isForeign func(reflect.Type) bool) (bytes int64, measured bool) {
	w := weighing{isForeign: isForeign}
	w.behind(reflect.ValueOf(p))
	if w.foreign {
		w.bytes += expansion * int64(max(encoded-w.text, 0))
	}
	return w.bytes, !w.foreign
}

// weighing adds up the blocks of a decoded value. They form a tree, which is no deeper than its encoding.
type weighing struct {
	isForeign func(reflect.Type) bool

	bytes   int64
	text    int  // the encoded bytes that are known to be in strings
	foreign bool // an unmarshaler has made a part that may point to something
}

// allocate counts a block. Go's allocator rounds it up, by a sixteenth on average.
func (w *weighing) allocate(size uintptr) {
	if size > 256 {
		size += size / 16
	}
	if size > 16 {
		size = (size + 15) &^ 15
	}
	w.bytes += int64((size + 7) &^ 7)
}

var timeType = reflect.TypeFor[time.Time]()

// behind counts what a value points to.
func (w *weighing) behind(v reflect.Value) {
	switch t, kind := v.Type(), v.Kind(); {
	case isFlat(t) || v.IsZero():
	case kind == reflect.Struct && t.ConvertibleTo(timeType):
		w.zone(v)
	case t != reflect.TypeFor[string]() && w.isForeign(t):
		w.foreign = true
	case kind == reflect.String:
		w.allocate(uintptr(v.Len()))
		w.text += v.Len()
	case kind == reflect.Struct:
		for i := range v.NumField() {
			w.behind(v.Field(i))
		}
	case kind == reflect.Pointer || kind == reflect.Interface:
		w.allocate(v.Elem().Type().Size())
		w.behind(v.Elem())
	case kind == reflect.Slice:
		w.allocate(uintptr(v.Cap()) * t.Elem().Size())
		if t.Elem().Kind() == reflect.Uint8 {
			w.text += v.Len()
		}
		w.elements(v)
	case kind == reflect.Array:
		w.elements(v)
	case kind == reflect.Map:
		w.table(v.Len(), t)
		for entry := v.MapRange(); entry.Next(); {
			w.behind(entry.Key())
			w.behind(entry.Value())
		}
	}
}

func (w *weighing) elements(v reflect.Value) {
	if isFlat(v.Type().Elem()) {
		return
	}
	for i := range v.Len() {
		w.behind(v.Index(i))
	}
}

// zone counts the zone of a time, if package time makes that anew for each time that it parses.
func (w *weighing) zone(v reflect.Value) {
	const fixedZone = 160
	if v.CanInterface() {
		t, _ := reflect.TypeAssert[time.Time](v.Convert(timeType))
		if name, offset := t.Zone(); name == "" && offset%3600 != 0 {
			w.allocate(fixedZone)
		}
	}
}

// table counts a map with n entries. It has a header, and groups of 8 places with a control byte each.
// A map of several groups is at most 7/8 full, and doubles when it grows.
func (w *weighing) table(n int, of reflect.Type) {
	const header, maxInPlace = 48, 128
	w.allocate(header)
	if n == 0 {
		return
	}
	places, place := uintptr(8), uintptr(1)
	if n > 8 {
		places = 1 << bits.Len(uint(n*8+6)/7-1)
		w.allocate(header)
	}
	for _, t := range []reflect.Type{of.Key(), of.Elem()} {
		if t.Size() > maxInPlace {
			w.allocate(uintptr(n) * t.Size())
			place += 8
		} else {
			place += (t.Size() + 7) &^ 7
		}
	}
	w.allocate(places * place)
}

// isFlat reports whether the values of a type point to nothing.
func isFlat(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return isFlat(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if !isFlat(t.Field(i).Type) {
				return false
			}
		}
		return true
	}
	return t.Kind() <= reflect.Complex128
}
