// Package heapsize estimates how much memory a value keeps alive.
package heapsize

import (
	"math/bits"
	"reflect"
	"strings"
	"time"
	"unsafe"
)

// maxDepth ends the walk along a long chain of pointers, whose rest then does not count.
const maxDepth = 10_000

// Of returns about how many bytes of heap v takes in an interface, with all that it points to.
//
// A decoder may give a value pointers to what the whole program shares, and others may change that
// meanwhile. So Of does not look into a struct with a lock, a type, a time zone, a function or a channel.
// It only guesses at the entries of a map behind an unexported field. A struct with a lock may be v's
// own, so then the result is at least encoded, the length of the bytes that v was decoded from.
func Of(v any, encoded int) int64 {
	var w walk
	w.boxed(reflect.ValueOf(v), 0)
	if w.locked {
		return max(w.bytes, int64(encoded))
	}
	return w.bytes
}

type walk struct {
	bytes  int64
	locked bool // it has passed over a struct with a lock
	// The blocks that were counted: the first few, and the others. Most values need no map.
	few   [16]unsafe.Pointer
	count int
	more  map[unsafe.Pointer]bool
}

// first reports whether the walk meets a block for the first time.
func (w *walk) first(p unsafe.Pointer) bool {
	for _, q := range w.few[:w.count] {
		if p == q {
			return false
		}
	}
	switch {
	case w.count < len(w.few):
		w.few[w.count] = p
		w.count++
	case w.more == nil:
		w.more = map[unsafe.Pointer]bool{p: true}
	case w.more[p]:
		return false
	default:
		w.more[p] = true
	}
	return true
}

// allocate counts a block. Go's allocator rounds it up, by a sixteenth on average.
func (w *walk) allocate(size uintptr) {
	if size > 256 {
		size += size / 16
	}
	if size > 16 {
		size = (size + 15) &^ 15
	}
	w.bytes += int64((size + 7) &^ 7)
}

// boxed counts the content of an interface, which needs a block unless it is a pointer.
func (w *walk) boxed(v reflect.Value, depth int) {
	if !v.IsValid() {
		return
	}
	if k := v.Kind(); k != reflect.Pointer && k != reflect.Map && k != reflect.Bool {
		w.allocate(v.Type().Size())
	}
	w.behind(v, depth)
}

// behind counts what a value points to.
func (w *walk) behind(v reflect.Value, depth int) {
	if depth++; depth > maxDepth {
		return
	}
	switch v.Kind() {
	case reflect.String:
		if s := v.String(); len(s) <= 64 || w.first(unsafe.Pointer(unsafe.StringData(s))) {
			w.allocate(uintptr(len(s)))
		}
	case reflect.Interface:
		w.boxed(v.Elem(), depth)
	case reflect.Pointer:
		if t := v.Type().Elem(); !v.IsNil() && !shared(t) && w.first(v.UnsafePointer()) {
			w.allocate(t.Size())
			w.behind(v.Elem(), depth)
		}
	case reflect.Slice:
		if v.Cap() > 0 && w.first(v.UnsafePointer()) {
			w.allocate(uintptr(v.Cap()) * v.Type().Elem().Size())
			w.elements(v, depth)
		}
	case reflect.Array:
		w.elements(v, depth)
	case reflect.Struct:
		if hasLock(v) {
			w.locked = true
			return
		}
		for i := range v.NumField() {
			w.behind(v.Field(i), depth)
		}
	case reflect.Map:
		if !v.IsNil() && w.first(v.UnsafePointer()) {
			w.entries(v, depth)
		}
	}
}

func (w *walk) elements(v reflect.Value, depth int) {
	if v.Type().Elem().Kind() <= reflect.Complex128 { // numbers point to nothing
		return
	}
	for i := range v.Len() {
		w.behind(v.Index(i), depth)
	}
}

// entries counts a map. It has a header, and groups of 8 places with a control byte each. A map of
// several groups is at most 7/8 full, and doubles when it grows.
func (w *walk) entries(v reflect.Value, depth int) {
	const header, maxInPlace = 48, 128
	w.allocate(header)
	n := uint(v.Len())
	if n == 0 {
		return
	}
	places, place := uintptr(8), uintptr(1)
	if n > 8 {
		places = 1 << bits.Len((n*8+6)/7-1)
		w.allocate(header)
	}
	for _, t := range []reflect.Type{v.Type().Key(), v.Type().Elem()} {
		if t.Size() > maxInPlace {
			w.allocate(uintptr(n) * t.Size())
			place += 8
		} else {
			place += (t.Size() + 7) &^ 7
		}
	}
	w.allocate(places * place)
	if !v.CanInterface() { // a map that changes during a range ends the process
		w.allocate(uintptr(n) * place)
		return
	}
	for i := v.MapRange(); i.Next(); {
		w.behind(i.Key(), depth)
		w.behind(i.Value(), depth)
	}
}

// shared reports whether values of a type belong to the whole program.
func shared(t reflect.Type) bool {
	path := t.PkgPath()
	return t == reflect.TypeFor[time.Location]() || path == "reflect" || path == "internal/abi" ||
		strings.HasPrefix(path, "google.golang.org/protobuf/internal/")
}

// hasLock reports whether a struct has a field from package sync or sync/atomic, or a pointer to one.
func hasLock(v reflect.Value) bool {
	for i := range v.NumField() {
		t := v.Field(i).Type()
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.Kind() == reflect.Struct && (t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic") {
			return true
		}
	}
	return false
}
