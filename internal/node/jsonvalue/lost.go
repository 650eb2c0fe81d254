package jsonvalue

import (
	"reflect"
	"slices"
	"strings"
)

// LostField returns the path of an exported field that JSON leaves out, as for the tag "-", or "" if there is none.
func (t *Type) LostField() string { return t.root.lostField(map[*shape]bool{}) }

func (s *shape) lostField(seen map[*shape]bool) string {
	if s == nil || seen[s] || s.marshalsAt(true) && s.unmarshals { // its methods may keep the field
		return ""
	}
	seen[s] = true
	if s.t.Kind() != reflect.Struct {
		return s.elem.lostField(seen)
	}
	for _, declared := range reflect.VisibleFields(s.t) {
		isWritten := slices.ContainsFunc(s.fields, func(f field) bool { // itself, or with a struct that it is promoted from
			return slices.Equal(f.declared.Index, declared.Index[:min(len(f.declared.Index), len(declared.Index))])
		})
		if !isWritten && holdsData(declared) {
			return declared.Name
		}
	}
	for _, f := range s.fields {
		if inner := f.shape.lostField(seen); inner != "" {
			return f.declared.Name + "." + inner
		}
	}
	return ""
}

// holdsData is false for an embedded struct, whose fields count instead, and for protobuf's bookkeeping.
func holdsData(f reflect.StructField) bool {
	kind := pointee(f.Type).Kind()
	embeds := f.Anonymous && kind == reflect.Struct
	return f.IsExported() && !embeds && kind != reflect.Func && kind != reflect.Chan && !strings.HasPrefix(f.Name, "XXX_")
}
