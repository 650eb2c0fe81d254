// Package heapsize says how much memory a value takes that a codec has just decoded.
package heapsize

import (
	"math/bits"
	"reflect"
	"time"
)

// expansion is the assumed ratio of a value's size in memory to its encoded size, for values that cannot be measured.
const expansion = 4

// Estimate returns the memory to charge for a value of which only the type and the encoded size are known.
func Estimate(t reflect.Type, encoded int) int64 { return int64(t.Size()) + expansion*int64(encoded) }

// Of returns about how many bytes of heap *p takes, with all that it points to. A decoder has just made
// it from that many encoded bytes, and no other goroutine has it yet.
//
// isForeign reports whether a custom unmarshaler builds the values of a type. Such a value may point to memory that the whole
// program shares, and ranging over a map that is being written would crash the process. So the size of such a part is only
// estimated, and measured is then false.
func Of(p any, encoded int, isForeign func(reflect.Type) bool) (bytes int64, measured bool) {
	w := weighing{isForeign: isForeign}
	w.behind(reflect.ValueOf(p))
	if w.foreign {
		w.bytes += expansion * int64(max(encoded-w.text, 0))
	}
	return w.bytes, !w.foreign
}

// weighing adds up the heap allocations of a decoded value. They form a tree no deeper than the encoding, so the walk ends.
type weighing struct {
	isForeign func(reflect.Type) bool

	bytes   int64
	text    int  // bytes counted in strings and byte slices, which the estimate for foreign parts leaves out
	foreign bool // a custom unmarshaler has built a part that may hold pointers, which was not measured
}

// allocate counts one heap allocation of the given size, rounded up about as Go's size classes do.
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

// behind counts the heap memory that v points to, without v itself.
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

// zone counts the Location of the time v, if package time allocates a new one for each time that it parses with that offset.
func (w *weighing) zone(v reflect.Value) {
	const fixedZone = 160
	if v.CanInterface() {
		t, _ := reflect.TypeAssert[time.Time](v.Convert(timeType))
		if name, offset := t.Zone(); name == "" && offset%3600 != 0 {
			w.allocate(fixedZone)
		}
	}
}

// table counts the memory of a Go map with n entries: a header, and groups of 8 slots with one control byte for each slot.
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
