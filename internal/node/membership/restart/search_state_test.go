//go:build long

package restart

import (
	"hash/maphash"
	"reflect"
	"unsafe"
)

// The search copies and hashes the shipped machine by reflection, so a new field needs no line here.

// layout lists the fields of a type, with those of its structs and arrays. Reflecting on each value would be five times slower.
type layout []field

type field struct {
	offset, size uintptr
	kind         reflect.Kind
	of           reflect.Type
	key, elem    layout
	elemSize     uintptr
}

var nodeLayout, factsLayout = layoutOf(reflect.TypeFor[node](), 0), layoutOf(reflect.TypeFor[facts](), 0)

func layoutOf(t reflect.Type, offset uintptr) (l layout) {
	f := field{offset: offset, size: t.Size(), kind: t.Kind(), of: t}
	switch t.Kind() {
	case reflect.Interface: // the only one is the machine's way back to its roster
		return nil
	case reflect.Struct:
		for i := range t.NumField() {
			l = append(l, layoutOf(t.Field(i).Type, offset+t.Field(i).Offset)...)
		}
		return l
	case reflect.Array:
		for i := range uintptr(t.Len()) {
			l = append(l, layoutOf(t.Elem(), offset+i*t.Elem().Size())...)
		}
		return l
	case reflect.Map:
		f.key, f.elem = layoutOf(t.Key(), 0), layoutOf(t.Elem(), 0)
	case reflect.Slice, reflect.Pointer:
		f.elem, f.elemSize = layoutOf(t.Elem(), 0), t.Elem().Size()
	}
	return layout{f}
}

// unshare gives a copy of a struct maps of its own. Slices stay shared, because nobody changes one in place.
func (l layout) unshare(p unsafe.Pointer) {
	for i := range l {
		f := &l[i]
		if f.kind != reflect.Map || *(*unsafe.Pointer)(unsafe.Add(p, f.offset)) == nil {
			continue
		}
		shared, own := f.at(p), reflect.MakeMap(f.of)
		f.eachPair(p, own.SetMapIndex)
		shared.Set(own)
	}
}

func (f *field) at(p unsafe.Pointer) reflect.Value {
	return reflect.NewAt(f.of, unsafe.Add(p, f.offset)).Elem()
}

func (f *field) eachPair(p unsafe.Pointer, do func(key, elem reflect.Value)) {
	m := f.at(p)
	if m.Len() == 0 {
		return
	}
	key, elem := reflect.New(f.of.Key()).Elem(), reflect.New(f.of.Elem()).Elem()
	for it := m.MapRange(); it.Next(); {
		key.SetIterKey(it)
		elem.SetIterValue(it)
		do(key, elem)
	}
}

var seed = maphash.MakeSeed()

func mix(h, x uint64) uint64 {
	h = (h ^ x) * 0x9e3779b97f4a7c15
	return (h ^ h>>29) + 1
}

// hash adds the value at p to a hash.
func (l layout) hash(h uint64, p unsafe.Pointer) uint64 {
	for i := range l {
		f := &l[i]
		at := unsafe.Add(p, f.offset)
		switch {
		case f.kind == reflect.String:
			h = mix(h, maphash.String(seed, *(*string)(at)))
		case f.kind == reflect.Slice:
			s := *(*[]struct{})(at)
			for k := range uintptr(len(s)) {
				h = f.elem.hash(h, unsafe.Add(unsafe.Pointer(unsafe.SliceData(s)), k*f.elemSize))
			}
			h = mix(h, uint64(len(s)))
		case (f.kind == reflect.Map || f.kind == reflect.Pointer) && *(*unsafe.Pointer)(at) == nil:
			h = mix(h, 0)
		case f.kind == reflect.Map:
			var sum uint64
			f.eachPair(p, func(key, elem reflect.Value) {
				sum += f.elem.hash(f.key.hash(0, key.Addr().UnsafePointer()), elem.Addr().UnsafePointer())
			})
			h = mix(h, sum)
		case f.kind == reflect.Pointer:
			h = f.elem.hash(mix(h, 1), *(*unsafe.Pointer)(at))
		case f.size == 8:
			h = mix(h, *(*uint64)(at))
		default:
			for _, b := range unsafe.Slice((*byte)(at), f.size) {
				h = mix(h, uint64(b))
			}
		}
	}
	return h
}
