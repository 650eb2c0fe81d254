package heapsize

import (
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
)

// A second walk has a twin beside each value: the same place in a second result of the decoder. If both
// point to the same memory, the program shares it. All else is the value's own, and no other goroutine has it yet. So
// this walk may look behind locks and unexported fields.

// open returns v as an addressable value that does not count as unexported. It is addressable or exported
// before. The first walk has no twin, and leaves v as it is.
func open(v, twin reflect.Value) (_, _ reflect.Value) {
	if !twin.IsValid() || twin.Type() != v.Type() {
		return v, reflect.Value{}
	}
	one := func(v reflect.Value) reflect.Value {
		if v.CanAddr() {
			return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
		}
		copied := reflect.New(v.Type()).Elem()
		copied.Set(v)
		return copied
	}
	return one(v), one(twin)
}

// same reports whether a value and its twin point to the same memory. They are open.
func same(v, twin reflect.Value) bool {
	if !twin.IsValid() {
		return false
	}
	// The first word of a function points to its closure, where UnsafePointer returns its code.
	word := func(v reflect.Value) unsafe.Pointer { return *(*unsafe.Pointer)(v.Addr().UnsafePointer()) }
	return word(v) == word(twin)
}

// guarded counts an open struct with a lock. A decoder may have given it to another goroutine after all, so
// the walk holds its mutexes.
func (w *walk) guarded(v, twin reflect.Value, depth int) {
	for i := range v.NumField() {
		field, _ := open(v.Field(i), twin.Field(i))
		if field.Kind() != reflect.Pointer {
			field = field.Addr()
		}
		switch lock := field.Interface().(type) {
		case *sync.Mutex, *sync.RWMutex:
			if field.IsNil() || w.held[field.UnsafePointer()] {
				continue
			}
			if !lock.(interface{ TryLock() bool }).TryLock() {
				w.hidden = true
				return
			}
			w.held[field.UnsafePointer()] = true
			defer lock.(sync.Locker).Unlock()
			defer delete(w.held, field.UnsafePointer())
		}
	}
	w.fields(v, twin, depth)
}

// ofSync counts an open struct of package sync or sync/atomic, whose fields do not tell their types.
func (w *walk) ofSync(v, twin reflect.Value, depth int) {
	switch x := v.Addr().Interface().(type) {
	case *sync.Map:
		const entry = 128 // with its share of the tree
		w.allocate(entry)
		x.Range(func(key, value any) bool {
			other, _ := twin.Addr().Interface().(*sync.Map).Load(key)
			w.allocate(entry)
			w.boxed(reflect.ValueOf(key), reflect.Value{}, depth)
			w.boxed(reflect.ValueOf(value), reflect.ValueOf(other), depth)
			return true
		})
	case interface{ Load() any }: // atomic.Value
		w.boxed(reflect.ValueOf(x.Load()), reflect.ValueOf(twin.Addr().Interface().(interface{ Load() any }).Load()), depth)
	default:
		if p, ok := atomicPointer(v); ok {
			other, _ := atomicPointer(twin)
			w.behind(p, other, depth)
		}
	}
}

// atomicPointer loads v if it is an atomic.Pointer. That begins with an empty array of its type.
func atomicPointer(v reflect.Value) (_ reflect.Value, ok bool) {
	if !isAtomicPointer(v.Type()) {
		return reflect.Value{}, false
	}
	return reflect.NewAt(v.Field(0).Type().Elem().Elem(), atomic.LoadPointer((*unsafe.Pointer)(v.Addr().UnsafePointer()))), true
}

func isAtomicPointer(t reflect.Type) bool {
	return t.PkgPath() == "sync/atomic" && strings.HasPrefix(t.Name(), "Pointer[") && t.Size() == unsafe.Sizeof(uintptr(0)) &&
		t.Field(0).Type.Kind() == reflect.Array
}
