package typedcache

import (
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/peercache/peercache/internal/node/allfields"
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

// AllFields is documented at cluster.AllFields.
func AllFields[V any]() Codec[V] { return allFields[V]{allfields.New()} }

type allFields[V any] struct{ coder *allfields.Coder }

func (c allFields[V]) Append(dst []byte, v V) ([]byte, error) {
	return c.explain(c.coder.Append(dst, &v))
}

func (allFields[V]) explain(encoded []byte, err error) ([]byte, error) {
	if err != nil {
		err = fmt.Errorf("cluster: AllFields cannot keep a value of type %v: %w", reflect.TypeFor[V](), err)
	}
	return encoded, err
}

// CheckType returns an error if the codec is AllFields, and can never keep a V.
func CheckType[V any](codec Codec[V]) (err error) {
	if all, ok := codec.(allFields[V]); ok {
		_, err = all.explain(nil, all.coder.Check(reflect.TypeFor[V]()))
	}
	return err
}

// encodeFromLoader lets AllFields keep more than for a Set, because a replica that cannot read the value loads it again.
func (c *Cache[V]) encodeFromLoader(v V) ([]byte, error) {
	if all, ok := c.codec.(allFields[V]); ok {
		return all.explain(all.coder.AppendLoaded([]byte{}, &v))
	}
	return c.codec.Append([]byte{}, v)
}

// Decode refuses a value that lacks a field, so that a codec which wraps this one loses none.
func (c allFields[V]) Decode(b []byte) (V, error) {
	v, missing, err := c.read(b)
	if err == nil && missing != "" {
		err = fmt.Errorf("%w: it lacks the field %s", errMismatch, missing)
	}
	return v, err
}

func (c allFields[V]) read(b []byte) (v V, missing string, err error) {
	missing, err = c.coder.Decode(b, &v)
	if err != nil {
		err = fmt.Errorf("cluster: AllFields cannot read a value of type %v: %w", reflect.TypeFor[V](), err)
	}
	return v, missing, err
}

// adaptToAllFields changes the options of a cache that has this codec.
func (o *Options[V]) adaptToAllFields() {
	if _, ok := o.Codec.(allFields[V]); !ok {
		return
	}
	if _, raw := defaultCodec[V](); raw {
		o.Codec = nil // a replica without the codec would take the encoding for the value
	}
	if o.Load != nil || o.LoadMany != nil {
		o.MissOnMismatch = true // for the calls that run no loader, such as Watch
	}
}

// reportLostField names a field that the default codec loses, in the statistics and once in the log.
func (c *Cache[V]) reportLostField(name string) {
	j, ok := c.codec.(jsonCodec[V])
	if !ok {
		return
	}
	field := j.typ().LostField()
	if field == "" {
		return
	}
	if _, logged := c.all.lostFields.LoadOrStore(name, field); !logged {
		c.parts.Log.Warn("cluster: JSON leaves out a field, so it comes back empty, and saving such a value erases it. "+
			"To keep it, set Options.Codec to cluster.AllFields", "cache", name, "type", reflect.TypeFor[V]().String(), "field", field)
	}
}

// LostField is documented at cluster.CacheStats.
func (all *Caches) LostField(cache string) string {
	if field, ok := all.lostFields.Load(cache); ok {
		return field.(string)
	}
	return ""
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
