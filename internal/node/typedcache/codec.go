package typedcache

import (
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/peercache/peercache/internal/node/jsonvalue"
)

// Codec is documented at cluster.Codec.
type Codec[V any] interface {
	Append(dst []byte, v V) ([]byte, error)
	Decode(b []byte) (V, error)
}

// jsonCodec is the default codec. Package jsonvalue says how it differs from encoding/json. It names
// the type of an error of encoding/json and not its text, which may have a part of the value.
type jsonCodec[V any] struct {
	known *jsonvalue.Type // nil: every call examines V
	told  *sync.Once      // that a value was written for another version of V
}

func (c jsonCodec[V]) typ() *jsonvalue.Type {
	if c.known != nil {
		return c.known
	}
	return jsonvalue.For(reflect.TypeFor[V]())
}

func (c jsonCodec[V]) Append(dst []byte, v V) ([]byte, error) {
	b, err := c.typ().Marshal(v)
	if err != nil {
		return dst, fmt.Errorf("cluster: a value of type %v cannot be written as JSON: %w", reflect.TypeFor[V](), err)
	}
	if cap(dst) == 0 {
		return b, nil
	}
	return append(dst, b...), nil
}

func (c jsonCodec[V]) Decode(b []byte) (V, error) {
	v, _, err := c.read(b)
	return v, err
}

// read is Decode, and says how b fits V.
func (c jsonCodec[V]) read(b []byte) (v V, fit jsonvalue.Fit, err error) {
	if fit, err = c.typ().Read(b, &v); err != nil {
		err = fmt.Errorf("cluster: what is in the cache is no JSON of a %v (%T)", reflect.TypeFor[V](), err)
	}
	return v, fit, err
}

// rawCodec is for values that are bytes already.
type rawCodec[V []byte | string] struct{}

func (rawCodec[V]) Append(dst []byte, v V) ([]byte, error) { return append(dst, v...), nil }
func (rawCodec[V]) Decode(b []byte) (V, error)             { return rawValue[V](b), nil }

// rawValue returns bytes as a V, which must be []byte or string. A slice begins with the same two
// words as a string. The value shares the bytes, which never change.
func rawValue[V any](b []byte) V { return *(*V)(unsafe.Pointer(&b)) }

// rawBytes is the inverse of rawValue. Nobody may change the result.
func rawBytes[V any](v V) []byte {
	s := *(*string)(unsafe.Pointer(&v))
	return unsafe.Slice(unsafe.StringData(s), len(s))
}

// defaultCodec returns the codec of a cache that is given none, and whether its values are bytes already.
func defaultCodec[V any]() (c Codec[V], raw bool) {
	for _, c := range []any{rawCodec[[]byte]{}, rawCodec[string]{}} {
		if c, ok := c.(Codec[V]); ok {
			return c, true
		}
	}
	return jsonCodec[V]{known: jsonvalue.For(reflect.TypeFor[V]()), told: new(sync.Once)}, false
}
