package jsonvalue

import (
	"encoding/json"
	"reflect"

	"github.com/peercache/peercache/internal/node/values/jsonscan"
)

// The rest of a struct is a map or a jsontext.Value with the option "embed". encoding/json writes its members beside
// the fields, and gives it each member that no field takes. It does not notice if a member has a field's name, so
// that member would come back as the field.

// restType returns the type as which encoding/json treats a field with the option "embed", or nil if it cannot be a rest.
// A map's own methods are never called.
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

// checkRest refuses a rest of the struct if it would not come back as the rest.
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

// quotedNames returns the names of a map, or of a raw value if that is empty or an object.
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

// withRest returns a stand-in that has the fields of a struct and the members of a rest.
func withRest(fields, rest any) any {
	both := reflect.New(reflect.StructOf([]reflect.StructField{
		{Name: "Fields", Type: reflect.TypeOf(fields), Tag: `json:",embed"`},
		{Name: "Rest", Type: reflect.TypeOf(rest), Tag: `json:",embed"`},
	})).Elem()
	both.Field(0).Set(reflect.ValueOf(fields))
	both.Field(1).Set(reflect.ValueOf(rest))
	return both.Interface()
}
