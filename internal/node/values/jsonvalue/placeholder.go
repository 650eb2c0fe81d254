package jsonvalue

import (
	"encoding/json"
	"reflect"
	"strconv"
)

// same returns v as an interface value that encoding/json encodes exactly as it would encode v in place. If v is
// addressable, it returns a pointer to v, so that the pointer's marshaler still runs.
func same(v reflect.Value) any {
	switch {
	case v.CanAddr():
		return v.Addr().Interface()
	case v.Kind() == reflect.Interface && v.IsNil():
		return json.RawMessage("null")
	}
	return v.Interface()
}

// sameAt returns an interface value that encoding/json encodes as it would encode v at the given place, including the
// option "string" of a struct field.
func sameAt(v reflect.Value, at place) any {
	if at.quoted {
		return quoted{v}
	}
	return same(v)
}

// rebuild returns a value to encode instead of the struct v. It has the same JSON fields, but field i is replaced by
// placeholders[i] unless that is nil.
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
		default: // an embedded struct of an unexported type, with a tag: reflection can read only its fields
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

// placeholderFor returns the struct type that rebuild fills. It has a field of type any for each of the given fields, with the
// same JSON name. Those that stay nil are omitted.
func placeholderFor(fields []field) reflect.Type {
	list := make([]reflect.StructField, len(fields))
	for i := range fields {
		list[i] = reflect.StructField{Name: "F" + strconv.Itoa(i), Type: reflect.TypeFor[any](), Tag: reflect.StructTag(`json:"` + fields[i].name + `,omitempty"`)}
	}
	return reflect.StructOf(list)
}

// quoted wraps a value so that it is encoded like a struct field with the option "string".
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

// boxStart is the JSON that precedes the field's value when a struct from newBox is encoded.
const boxStart = `{"V":`

// newBox returns a new struct whose only field has type t, and the option "string" if quoted is set. It lets encoding/json treat
// a lone value as a struct field.
func newBox(t reflect.Type, quoted bool) reflect.Value {
	f := reflect.StructField{Name: "V", Type: t}
	if quoted {
		f.Tag = `json:",string"`
	}
	return reflect.New(reflect.StructOf([]reflect.StructField{f})).Elem()
}
