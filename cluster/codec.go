package cluster

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"unsafe"
)

// Codec turns values into bytes and back. Its methods are called from many
// goroutines at the same time. Decode must not keep b, nor change it.
type Codec[V any] interface {
	// Append appends the encoded value to dst.
	Append(dst []byte, v V) ([]byte, error)
	Decode(b []byte) (V, error)
}

// jsonCodec names the type of an error of encoding/json and not its text, which may have
// a part of the value.
type jsonCodec[V any] struct{}

func (jsonCodec[V]) Append(dst []byte, v V) ([]byte, error) {
	b, err := json.Marshal(v)
	if err != nil {
		return dst, fmt.Errorf("cluster: a value of type %T cannot be written as JSON (%T)", v, err)
	}
	return append(dst, b...), nil
}

func (jsonCodec[V]) Decode(b []byte) (V, error) {
	var v V
	if err := json.Unmarshal(b, &v); err != nil {
		return v, fmt.Errorf("cluster: what is in the cache is no JSON of a %T (%T)", v, err)
	}
	return v, nil
}

// checkJSON returns an error if encoding/json cannot write values of a type, or writes nothing
// of them. It does not look at the types of fields and elements.
func checkJSON(t reflect.Type) error {
	if t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return nil
	}
	given := t
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Errorf("cluster: values of type %v cannot be written as JSON: set Options.Codec", given)
	case reflect.Struct:
		if t.NumField() > 0 && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported) {
			return fmt.Errorf("cluster: JSON has nothing of a %v, because none of its fields is exported: set Options.Codec", given)
		}
	}
	return nil
}

// rawCodec is for values that are bytes already.
type rawCodec[V []byte | string] struct{}

func (rawCodec[V]) Append(dst []byte, v V) ([]byte, error) { return append(dst, v...), nil }
func (rawCodec[V]) Decode(b []byte) (V, error)             { return rawValue[V](b), nil }

// rawValue returns bytes as a V, which must be []byte or string. A slice begins with the same two
// words as a string. The value shares the bytes, which never change.
func rawValue[V any](b []byte) V { return *(*V)(unsafe.Pointer(&b)) }

// defaultCodec returns the codec of a cache that is given none, and whether its values are bytes already.
func defaultCodec[V any]() (c Codec[V], raw bool) {
	for _, c := range []any{rawCodec[[]byte]{}, rawCodec[string]{}} {
		if c, ok := c.(Codec[V]); ok {
			return c, true
		}
	}
	return jsonCodec[V]{}, false
}
