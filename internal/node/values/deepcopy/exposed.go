package deepcopy

import (
	"reflect"
	"slices"
	"sync"
	"unsafe"
)

// Exposed turns own, a shallow copy of v, into a deep copy of all that its exported fields reach, whatever its type.
// local.Copy lists what stays shared.
func Exposed(own, v reflect.Value) {
	plan := exposedPlan(v.Type())
	blocks := 0 // an estimate, because a map that grows is slow
	if v.Kind() == reflect.Slice && plan.elem != nil {
		blocks = 2 * v.Len()
	}
	var later []postponed
	w := &walk{copies: make(map[block]unsafe.Pointer, blocks), later: &later}
	plan.unshare(own, v, w)
	for len(later) > 0 {
		next := later[0]
		later = later[1:]
		original := reflect.ValueOf(next.reference)
		copied := reflect.New(original.Type()).Elem()
		copied.Set(original)
		w.reuse(copied, original)
		next.plan.unshareContent(copied, original, w)
	}
}

var exposedPlans sync.Map // from reflect.Type to *Plan

func exposedPlan(t reflect.Type) *Plan {
	plan, ok := exposedPlans.Load(t)
	if !ok {
		all := planner{isForeign: isHandle, plans: map[reflect.Type]*Plan{bigInt: {isBigInt: true}}}
		plan, _ = exposedPlans.LoadOrStore(t, all.add(t))
	}
	return plan.(*Plan)
}

// isHandle reports whether t points to something whose copy would not work, such as a pool or a regular expression.
func isHandle(t reflect.Type) bool {
	if t.Kind() != reflect.Pointer || isOpaqueData(t.Elem()) {
		return false
	}
	target := t.Elem()
	hidesAll := target.Kind() == reflect.Struct && !slices.ContainsFunc(reflect.VisibleFields(target), reflect.StructField.IsExported)
	return hidesAll || holdsLockOrUintptr(target)
}

// holdsLockOrUintptr follows no pointer.
func holdsLockOrUintptr(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Array:
		return t.Len() > 0 && holdsLockOrUintptr(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if holdsLockOrUintptr(f.Type) {
				return true
			}
		}
	}
	return IsLock(t) || t.Kind() == reflect.Uintptr
}

// Parts returns t and the types of all parts of its values, except those that only an unexported field points to.
func Parts(t reflect.Type) []reflect.Type {
	type visit struct {
		t         reflect.Type
		isExposed bool
	}
	var parts []reflect.Type
	seen := make(map[visit]bool)
	var add func(t reflect.Type, isExposed bool)
	add = func(t reflect.Type, isExposed bool) {
		if seen[visit{t, isExposed}] {
			return
		}
		seen[visit{t, isExposed}] = true
		parts = append(parts, t)
		switch kind := t.Kind(); {
		case kind == reflect.Struct:
			for f := range t.Fields() {
				add(f.Type, isExposed && isSettable(f))
			}
		case kind == reflect.Array, isExposed && (kind == reflect.Pointer || kind == reflect.Slice):
			add(t.Elem(), isExposed)
		case isExposed && kind == reflect.Map:
			add(t.Key(), isExposed)
			add(t.Elem(), isExposed)
		}
	}
	add(t, true)
	return parts
}

const (
	maxDepth   = 100 // blocks; deeper ones are postponed, because a long linked list would overflow the stack
	smallSlice = 256 // bytes
)

// walk is the state of one call of Exposed. The nil walk remembers nothing.
type walk struct {
	// copies has the address of the copy of each block. So a cycle ends, and many references to one block cost one copy.
	copies map[block]unsafe.Pointer
	depth  int          // the number of blocks that enclose the current value
	later  *[]postponed // a pointer, because an append to a field would move copies to the heap
}

// postponed is a block whose copy still needs unshareContent.
type postponed struct {
	plan      *Plan
	reference any // the original pointer, slice or map
}

// block is the memory that a pointer, a slice or a map refers to.
type block struct {
	at     unsafe.Pointer
	typ    unsafe.Pointer // identifies the reference's type, and is faster to hash than a reflect.Type
	length int            // of a slice
}

func blockOf(v reflect.Value) block {
	b := block{at: v.UnsafePointer(), typ: reflect.ValueOf(v.Type()).UnsafePointer()}
	if v.Kind() == reflect.Slice {
		b.length = v.Len()
	}
	return b
}

// add records that own refers to the copy of v's block. Both are pointers, slices or maps, which begin with an address.
func (w *walk) add(own, v reflect.Value) {
	if w != nil {
		w.copies[blockOf(v)] = *(*unsafe.Pointer)(own.Addr().UnsafePointer())
	}
}

// reuse lets own, a shallow copy of v, refer to the copy of v's block, and reports whether there is one.
func (w *walk) reuse(own, v reflect.Value) bool {
	if w == nil || len(w.copies) == 0 {
		return false
	}
	at, ok := w.copies[blockOf(v)]
	if !ok {
		return false
	}
	if v.Kind() == reflect.Slice {
		own.SetCap(v.Len()) // the copy may have less room than the original
	}
	set(own, at)
	return true
}

// copyAny copies what an empty interface holds.
func (w *walk) copyAny(held any) any {
	v := reflect.ValueOf(held)
	plan := exposedPlan(v.Type())
	if plan == nil {
		return held
	}
	own := reflect.New(v.Type()).Elem()
	own.Set(v)
	plan.unshare(own, v, w)
	return own.Interface()
}
