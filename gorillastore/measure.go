package gorillastore

import (
	"encoding"
	"encoding/gob"
	"fmt"
	"reflect"

	"github.com/peercache/peercache/cluster"
)

// maxDepth limits how deeply a session's values may be nested. Pointers and interfaces count as levels too.
const maxDepth = 30_000

var errTooDeep = fmt.Errorf("gorillastore: a value of the session contains itself, or is nested more than %d levels deep", maxDepth)

// checkValues rejects values that are cyclic, too deep or far too large, before gob encodes them. gob would follow a
// cycle or a long list until the stack overflows, and it encodes shared data once for each pointer to it.
func checkValues(values map[any]any, maxValue int) error {
	left := 2 * maxValue // twice the limit, so that a slightly oversized session gets the cache's error with its exact size
	if measure(reflect.ValueOf(values), 0, &left) {
		return nil
	}
	if left >= 0 {
		return errTooDeep
	}
	return fmt.Errorf("gorillastore: %w: the session contains itself, or is far over the limit of %d bytes (Config.MaxValue)", cluster.ErrTooLarge, maxValue)
}

// measure subtracts from *left a lower bound of the bytes that gob writes for v. It stops and returns false once *left
// is negative or depth exceeds maxDepth.
func measure(v reflect.Value, depth int, left *int) bool {
	if *left < 0 || depth > maxDepth {
		return false
	}
	if !v.IsValid() || encodesItself(v.Type()) {
		return true
	}
	fits := true
	switch v.Kind() {
	case reflect.String:
		*left -= v.Len()
	case reflect.Pointer, reflect.Interface:
		return measure(v.Elem(), depth+1, left)
	case reflect.Slice, reflect.Array:
		*left -= v.Len()
		hasParts := v.Type().Elem().Kind() > reflect.Complex128
		for i := 0; hasParts && fits && i < v.Len(); i++ {
			fits = measure(v.Index(i), depth+1, left)
		}
	case reflect.Map:
		*left -= v.Len()
		for entry := v.MapRange(); fits && entry.Next(); {
			fits = measure(entry.Key(), depth+1, left) && measure(entry.Value(), depth+1, left)
		}
	case reflect.Struct:
		*left--
		for i := 0; fits && i < v.NumField(); i++ {
			if field := v.Field(i); field.CanInterface() { // gob skips unexported fields
				fits = measure(field, depth+1, left)
			}
		}
	}
	return fits
}

func encodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[gob.GobEncoder]()) || p.Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
}
