package jsonvalue

import (
	"errors"
	"reflect"
)

// encoding/json does not limit the length of its output, and it writes a shared part once for each pointer to it. So
// the JSON of a small value can fill the memory. Marshal therefore measures a value first, with a walk that stops at the
// caller's length limit or at maxSteps of depth.

// ErrTooLong is wrapped in the error for a value whose JSON would be longer than the caller's limit.
var ErrTooLong = errors.New("contains itself, or makes the value too long")

// meter checks a value's JSON against a size limit before it is encoded. left is how many bytes of the limit remain.
type meter struct {
	*Type
	left int
}

// measure subtracts a lower bound of the length of v's JSON from m.left, and refuses a value that is too long or too deep.
// It does not look into a type with a marshaler, which may omit anything.
func (m *meter) measure(v reflect.Value, s *shape, depth int) *refusal {
	m.left--
	switch {
	case m.left < 0:
		return &refusal{why: ErrTooLong.Error(), cause: ErrTooLong}
	case depth > maxSteps:
		return tooDeep()
	case s.marshals || s.pointerMarshals:
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		m.left -= v.Len()
	case reflect.Pointer:
		if !v.IsNil() {
			m.left++ // a pointer itself adds no byte to the JSON
			return m.measure(v.Elem(), s.elem, depth+1)
		}
	case reflect.Interface:
		if !v.IsNil() {
			m.left++
			return m.measure(v.Elem(), m.shapeIn(v.Elem().Type()), depth+1)
		}
	case reflect.Slice, reflect.Array:
		return m.measureList(v, s, depth+1)
	case reflect.Map:
		return m.measureMap(v, s, depth+1)
	case reflect.Struct:
		return m.measureFields(v, s, depth+1)
	}
	return nil
}

func (m *meter) measureList(v reflect.Value, s *shape, depth int) *refusal {
	if s.elem.t.Kind() <= reflect.Complex128 { // numbers, bytes or booleans
		m.left -= v.Len()
		return nil
	}
	for i := range v.Len() {
		if r := m.measure(v.Index(i), s.elem, depth); r != nil {
			return r.in("[]")
		}
	}
	return nil
}

func (m *meter) measureMap(v reflect.Value, s *shape, depth int) *refusal {
	if v.Len() == 0 {
		return nil
	}
	key, value := reflect.New(s.t.Key()).Elem(), reflect.New(s.elem.t).Elem()
	for entry := v.MapRange(); entry.Next(); {
		key.SetIterKey(entry)
		value.SetIterValue(entry)
		if key.Kind() == reflect.String && !s.keyMethods {
			m.left -= key.Len()
		}
		if r := m.measure(value, s.elem, depth); r != nil {
			return r.in("[]")
		}
	}
	return nil
}

func (m *meter) measureFields(v reflect.Value, s *shape, depth int) *refusal {
	for i := range s.fields {
		f := &s.fields[i]
		value, written := f.of(v)
		if !written {
			continue
		}
		m.left -= len(f.name) + len(`"":`)
		if r := m.measure(value, f.shape, depth); r != nil {
			return r.in("." + f.declared.Name)
		}
	}
	return nil
}
