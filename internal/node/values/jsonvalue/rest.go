package jsonvalue

import (
	"encoding/json"
	"reflect"

	"github.com/peercache/peercache/internal/node/values/jsonscan"
)

// The rest of a struct is its catch-all field: a map or a jsontext.Value with the option "embed". encoding/json writes its
// members beside the struct's fields, and decodes into it each member that matches no field. It does not notice if a member
// has the name of a field, so that member would be decoded into the field instead.

// restType returns the type that encoding/json effectively uses for a catch-all field (one with the option "embed"), or nil if
// the declared type cannot be one. For a map that is the unnamed map type, because the map's own methods are never called.
func restType(declared reflect.Type) reflect.Type {
	t := pointee(declared)
	switch {
	case t == reflect.TypeFor[json.RawMessage]():
		return declared
	case t.Kind() != reflect.Map || t.Key().Kind() != reflect.String || hasMethods(t.Key()):
		return nil
	case t != declared:
		return reflect.PointerTo(restType(t))
	}
	return reflect.MapOf(t.Key(), t.Elem())
}

// checkRest refuses the value of a struct's catch-all field (option "embed") if it is no JSON object, or if one of its members
// has the name of another field and would be decoded into that.
func (s *shape) checkRest(rest reflect.Value) *refusal {
	names, ok := quotedNames(reflect.Indirect(rest))
	if !ok {
		return refuse("is no JSON object, although it has the option embed")
	}
	for _, name := range names {
		if i := s.fieldNamed(name, 0); i >= 0 {
			return refuse("repeats the name of the field %s, and would replace it", s.fields[i].declared.Name)
		}
	}
	return nil
}

// quotedNames returns the keys of a map, or the member names of a raw JSON object, as quoted JSON strings. ok is false for raw
// JSON that is neither empty nor an object.
func quotedNames(rest reflect.Value) (names [][]byte, ok bool) {
	if rest.Kind() == reflect.Map {
		for key := range rest.Seq() {
			name, _ := json.Marshal(key.String())
			names = append(names, name)
		}
		return names, true
	}
	text := jsonscan.Scanner{Text: rest.Bytes()}
	ok = rest.Len() == 0 || text.List('{', '}', func() bool {
		name, _ := text.Str()
		names = append(names, name)
		return name != nil && text.Take(':') && text.Value() != nil
	})
	return names, ok
}

// withRest returns a value that is encoded as one JSON object, with the fields of the struct fields and the members of rest.
func withRest(fields, rest any) any {
	both := reflect.New(reflect.StructOf([]reflect.StructField{
		{Name: "Fields", Type: reflect.TypeOf(fields), Tag: `json:",embed"`},
		{Name: "Rest", Type: reflect.TypeOf(rest), Tag: `json:",embed"`},
	})).Elem()
	both.Field(0).Set(reflect.ValueOf(fields))
	both.Field(1).Set(reflect.ValueOf(rest))
	return both.Interface()
}
