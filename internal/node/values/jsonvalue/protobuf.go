package jsonvalue

import (
	"reflect"
	"slices"
)

// A message of protobuf's Opaque API, or of its package dynamicpb, has its content in unexported fields. In
// other types, such as a mutex, those fields are no part of the value.

// opaqueFields returns the indexes of the fields in which a struct, or one that it embeds, hides a message's content.
func opaqueFields(t reflect.Type, around ...reflect.Type) (indexes [][]int) {
	if t.Kind() != reflect.Struct || slices.Contains(around, t) {
		return nil
	}
	dynamic := t.PkgPath() == "google.golang.org/protobuf/types/dynamicpb"
	for f := range t.Fields() {
		content := dynamic || f.Tag.Get("protobuf") != "" || f.Tag.Get("protobuf_oneof") != ""
		switch {
		case content && !f.IsExported(), f.Name == "XXX_lazyUnmarshalInfo": // the second has what is not decoded yet
			indexes = append(indexes, f.Index)
		case f.Anonymous && f.Tag.Get("json") != "-":
			for _, inner := range opaqueFields(pointee(f.Type), append(around, t)...) {
				indexes = append(indexes, slices.Concat(f.Index, inner))
			}
		}
	}
	return indexes
}

// hidesMessage reports whether a struct has content that JSON would lose. An empty message comes back.
func (s *shape) hidesMessage(v reflect.Value) bool {
	return slices.ContainsFunc(s.opaque, func(index []int) bool {
		field, err := v.FieldByIndexErr(index)
		return err == nil && !field.IsZero()
	})
}
