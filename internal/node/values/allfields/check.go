package allfields

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
)

// Check returns an error if only zero and empty values of type t could be encoded. It accepts a struct that can be encoded
// as long as some fields, such as a mutex or a func, are zero. outer lists the types that enclose t, to stop recursion.
func (c *Coder) Check(t reflect.Type, outer ...reflect.Type) error {
	if slices.Contains(outer, t) {
		return nil
	}
	outer = append(outer, t)
	if _, err := c.Append(nil, reflect.New(t).Interface(), math.MaxInt); err != nil { // even the zero value fails, so some part has no encoding
		return err
	}
	switch t.Kind() {
	case reflect.Func, reflect.Chan:
		return fmt.Errorf("is a %v, which has no encoding. Cache data instead%s", t, orLocal)
	case reflect.Map:
		return cmp.Or(c.Check(t.Key(), outer...), c.Check(t.Elem(), outer...))
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return c.Check(t.Elem(), outer...)
	case reflect.Struct:
		return c.checkStruct(t, outer)
	}
	return nil
}

// checkStruct returns an error if a struct has neither a usable marshaler nor an exported field that can be encoded.
// It accepts a struct of size 0.
func (c *Coder) checkStruct(t reflect.Type, outer []reflect.Type) error {
	layout := c.layoutOf(t)
	if layout.marshaler != nil || t.Size() == 0 {
		return nil
	}
	problem := fmt.Errorf("is a %v, which has no exported field. Export its fields, or give it MarshalBinary and UnmarshalBinary%s", t, orLocal)
	for _, field := range layout.exported {
		if layout.isMessage() && strings.HasPrefix(field.Name, "XXX_") { // protobuf's bookkeeping fields hold no data of the application
			continue
		}
		err := c.Check(field.Type, outer...)
		if err == nil {
			return nil
		}
		problem = inField(field.Name, err)
	}
	if layout.isMessage() {
		return errMessage(t)
	}
	return problem
}
