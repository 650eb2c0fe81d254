// Package heapsize estimates how much memory a value keeps alive.
package heapsize

import (
	"math/bits"
	"reflect"
	"strings"
	"time"
	"unsafe"
)

// maxDepth bounds the stack. The rest of a longer chain of pointers waits until the walk has returned.
const maxDepth = 10_000

// Of returns about how many bytes of heap a decoded value takes in an interface, with all that it points to.
// That is at least encoded, the length of its bytes, because a short string may keep a copy of them alive.
//
// A decoder may give a value pointers to what the whole program shares, and others may change that
// meanwhile. So if v has a lock, or a map in an unexported field, Of calls decodeAgain (see twins.go).
//
// ok is false if the size cannot be known, as for a closure.
func Of(v any, encoded int, decodeAgain func() any) (bytes int64, ok bool) {
	var w walk
	if w.all(v, nil); w.hidden {
		w = walk{held: make(map[unsafe.Pointer]bool)}
		w.all(v, decodeAgain())
	}
	return max(w.bytes, int64(encoded)), !w.hidden
}

func (w *walk) all(v, twin any) {
	w.boxed(reflect.ValueOf(v), reflect.ValueOf(twin), 0)
	for len(w.deep) > 0 {
		next := w.deep[0]
		w.deep = w.deep[1:]
		w.behind(next[0], next[1], 0)
	}
}

type walk struct {
	bytes  int64
	hidden bool                    // it has passed over something that it cannot count
	deep   [][2]reflect.Value      // values and their twins beyond maxDepth
	held   map[unsafe.Pointer]bool // the mutexes that it has locked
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
func (w *walk) boxed(v, twin reflect.Value, depth int) {
	if !v.IsValid() {
		return
	}
	if k := v.Kind(); k != reflect.Pointer && k != reflect.Map && k != reflect.Bool {
		w.allocate(v.Type().Size())
	}
	w.behind(v, twin, depth)
}

// behind counts what a value points to. The twin is zero if there is none.
func (w *walk) behind(v, twin reflect.Value, depth int) {
	if v.Kind() <= reflect.Complex128 { // numbers point to nothing
		return
	}
	v, twin = open(v, twin)
	switch v.Kind() {
	case reflect.String:
		if s := v.String(); len(s) <= 64 || w.first(unsafe.Pointer(unsafe.StringData(s))) {
			w.allocate(uintptr(len(s)))
		}
	case reflect.Interface:
		w.boxed(v.Elem(), elem(twin), depth)
	case reflect.Array:
		w.elements(v, twin, depth)
	case reflect.Struct:
		w.structure(v, twin, depth)
	default:
		if !v.IsNil() && !same(v, twin) {
			w.follow(v, twin, depth+1)
		}
	}
}

// elem is v.Elem, also for a missing twin.
func elem(v reflect.Value) reflect.Value {
	if v.IsValid() {
		return v.Elem()
	}
	return v
}

// follow counts the block that v points to.
func (w *walk) follow(v, twin reflect.Value, depth int) {
	switch kind := v.Kind(); {
	case depth > maxDepth && len(w.held) == 0:
		w.deep = append(w.deep, [2]reflect.Value{v, twin})
	case depth > maxDepth, kind == reflect.Func, kind == reflect.UnsafePointer:
		w.hidden = true
	case kind == reflect.Chan:
		w.allocate(chanBytes + uintptr(v.Cap())*v.Type().Elem().Size())
		w.hidden = w.hidden || v.Len() > 0
	case kind == reflect.Slice && v.Cap() == 0, !w.first(v.UnsafePointer()):
	case kind == reflect.Slice:
		w.allocate(uintptr(v.Cap()) * v.Type().Elem().Size())
		w.elements(v, twin, depth)
	case kind == reflect.Map:
		w.entries(v, twin, depth)
	case v.Type() == reflect.TypeFor[*time.Location]():
		w.zone((*time.Location)(v.UnsafePointer()))
	case !shared(v.Type().Elem()):
		w.allocate(v.Type().Elem().Size())
		w.behind(v.Elem(), elem(twin), depth)
	}
}

// The bytes of a channel without its buffer, and of a time zone with a fixed offset.
const chanBytes, zoneBytes = 112, 160

// zone counts a time zone if package time makes it anew for each time that it parses.
func (w *walk) zone(l *time.Location) {
	if _, offset := (time.Time{}).In(l).Zone(); l.String() == "" && offset%3600 != 0 {
		w.allocate(zoneBytes)
	}
}

func (w *walk) structure(v, twin reflect.Value, depth int) {
	switch t := v.Type(); {
	case !isSync(t) && !hasLock(v):
		w.fields(v, twin, depth)
	case !twin.IsValid():
		w.hidden = true
	case isSync(t):
		w.ofSync(v, twin, depth)
	default:
		w.guarded(v, twin, depth)
	}
}

func (w *walk) fields(v, twin reflect.Value, depth int) {
	for i := range v.NumField() {
		var other reflect.Value
		if twin.IsValid() {
			other = twin.Field(i)
		}
		w.behind(v.Field(i), other, depth)
	}
}

func (w *walk) elements(v, twin reflect.Value, depth int) {
	if v.Type().Elem().Kind() <= reflect.Complex128 {
		return
	}
	for i := range v.Len() {
		var other reflect.Value
		if twin.IsValid() && i < twin.Len() {
			other = twin.Index(i)
		}
		w.behind(v.Index(i), other, depth)
	}
}

// entries counts a map. It has a header, and groups of 8 places with a control byte each. A map of
// several groups is at most 7/8 full, and doubles when it grows.
func (w *walk) entries(v, twin reflect.Value, depth int) {
	if !v.CanInterface() { // a map that changes during a range ends the process
		w.hidden = true
		return
	}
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
	for i := v.MapRange(); i.Next(); {
		var other reflect.Value
		key := i.Key()
		if twin.IsValid() {
			other = twin.MapIndex(key)
		}
		w.behind(key, reflect.Value{}, depth)
		w.behind(i.Value(), other, depth)
	}
}

// shared reports whether values of a type belong to the whole program.
func shared(t reflect.Type) bool {
	path := t.PkgPath()
	return path == "reflect" || path == "internal/abi" ||
		strings.HasPrefix(path, "google.golang.org/protobuf/internal/")
}

// hasLock reports whether a struct has a field from package sync or sync/atomic, or a pointer to one.
func hasLock(v reflect.Value) bool {
	for i := range v.NumField() {
		t := v.Field(i).Type()
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if t.Kind() == reflect.Struct && isSync(t) {
			return true
		}
	}
	return false
}

func isSync(t reflect.Type) bool { return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic" }
