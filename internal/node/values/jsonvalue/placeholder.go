package jsonvalue

import (
	"encoding/json"
	"reflect"
	"strconv"
)

// same returns a stand-in that encoding/json writes like v.
func same(v reflect.Value) any {
	switch {
	case v.CanAddr():
		return v.Addr().Interface()
	case v.Kind() == reflect.Interface && v.IsNil():
		return json.RawMessage("null")
	}
	return v.Interface()
}

// sameAt is same for a value that may be a field with the option "string".
func sameAt(v reflect.Value, at place) any {
	if at.quoted {
		return quoted{v}
	}
	return same(v)
}

// rebuild returns a stand-in for a struct. placeholders has those of its fields, or nil.
func rebuild(v reflect.Value, s *shape, placeholders []any) any {
	out := reflect.New(s.placeholder()).Elem()
	var rest any
	for i := range s.fields {
		f, placeholder := &s.fields[i], placeholders[i]
		value, written := f.of(v)
		switch {
		case !written:
			continue
		case f.rest:
			if rest = placeholder; rest == nil {
				rest = value.Interface()
			}
			continue
		case placeholder != nil:
		case f.quoted:
			placeholder = quoted{value}
		case value.CanInterface():
			placeholder = same(value)
		case value.Kind() == reflect.Pointer && value.IsNil():
			placeholder = json.RawMessage("null")
		default: // an embedded struct with a tag, of an unexported type: only its fields can be read
			inner := f.shape
			if inner.elem != nil {
				inner = inner.elem
			}
			placeholder = rebuild(reflect.Indirect(value), inner, make([]any, len(inner.fields)))
		}
		out.Field(i).Set(reflect.ValueOf(placeholder))
	}
	if rest != nil {
		return withRest(out.Interface(), rest)
	}
	return out.Interface()
}

// placeholderFor returns a struct type with an interface for each field. Those that are nil are not written.
func placeholderFor(fields []field) reflect.Type {
	list := make([]reflect.StructField, len(fields))
	for i := range fields {
		list[i] = reflect.StructField{Name: "F" + strconv.Itoa(i), Type: reflect.TypeFor[any](), Tag: reflect.StructTag(`json:"` + fields[i].name + `,omitempty"`)}
	}
	return reflect.StructOf(list)
}

// quoted stands in for a field with the option "string".
type quoted struct{ v reflect.Value }

// MarshalJSON implements json.Marshaler.
func (q quoted) MarshalJSON() ([]byte, error) {
	box := newBox(q.v.Type(), true)
	if box.Field(0).Set(q.v); !q.v.CanAddr() {
		box = reflect.ValueOf(box.Interface())
	}
	b, err := json.Marshal(same(box))
	if err != nil {
		return nil, err
	}
	return b[len(boxStart) : len(b)-1], nil
}

// boxStart is the JSON of a box before its field's value.
const boxStart = `{"V":`

// newBox returns a struct with one field of type t. So encoding/json treats a value as a field.
func newBox(t reflect.Type, quoted bool) reflect.Value {
	f := reflect.StructField{Name: "V", Type: t}
	if quoted {
		f.Tag = `json:",string"`
	}
	return reflect.New(reflect.StructOf([]reflect.StructField{f})).Elem()
}
