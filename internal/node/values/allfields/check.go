package allfields

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
)

// Check returns an error if no value of a type can be kept, apart from zero and empty ones. It accepts
// a struct that is kept while some of its fields are zero, such as a mutex or a func. The outer types contain t.
func (c *Coder) Check(t reflect.Type, outer ...reflect.Type) error {
	if slices.Contains(outer, t) {
		return nil
	}
	outer = append(outer, t)
	if _, err := c.Append(nil, reflect.New(t).Interface(), math.MaxInt); err != nil { // it has a part without any encoding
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

// checkStruct accepts a struct as soon as one of its fields can be kept.
func (c *Coder) checkStruct(t reflect.Type, outer []reflect.Type) error {
	layout := c.layoutOf(t)
	if layout.marshaler != nil || t.Size() == 0 {
		return nil
	}
	problem := fmt.Errorf("is a %v, which has no exported field. Export its fields, or give it MarshalBinary and UnmarshalBinary%s", t, orLocal)
	for _, field := range layout.exported {
		if layout.isMessage() && strings.HasPrefix(field.Name, "XXX_") { // protobuf's own records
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
