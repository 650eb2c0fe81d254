package allfields

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"reflect"

	msgpack "github.com/hashicorp/go-msgpack/v2/codec"
)

var errOtherType = errors.New("was stored as another type")

// Decode fills *p, which is zero. It skips stored fields that the type lacks. If the type has fields
// that are not stored, they stay zero, and missing names one.
func (c *Coder) Decode(b []byte, p any) (missing string, err error) {
	var tree any
	encoded, hasHeader := bytes.CutPrefix(b, []byte(header))
	if !hasHeader || msgpack.NewDecoderBytes(encoded, &c.handle).Decode(&tree) != nil {
		return "", errors.New("was stored with another codec")
	}
	d := decoder{coder: c}
	err = d.fill(reflect.ValueOf(p).Elem(), tree)
	return d.missing, err
}

type decoder struct {
	coder   *Coder
	missing string
}

func (d *decoder) fill(v reflect.Value, tree any) error {
	switch tree := tree.(type) {
	case nil:
		if canBeNil(v.Kind()) {
			return nil
		}
	case map[string]any:
		return d.fillStruct(v, tree)
	case []any:
		if len(tree) > 0 {
			return d.fillTagged(v, tree[0], tree[1:])
		}
	case []byte:
		if isBytes(v.Type()) && setLength(v, len(tree)) {
			copy(v.Bytes(), tree)
			return nil
		}
	default:
		if stored := reflect.ValueOf(tree); fits(v, stored) {
			v.Set(stored.Convert(v.Type()))
			return nil
		}
	}
	return errOtherType
}

// fits reports whether v can take a stored boolean, string or number exactly.
func fits(v, stored reflect.Value) bool {
	switch {
	case stored.CanInt() && v.CanInt():
		return !v.OverflowInt(stored.Int())
	case stored.CanInt() && v.CanUint(): // in MessagePack, small numbers are all signed
		return stored.Int() >= 0 && !v.OverflowUint(uint64(stored.Int()))
	case stored.CanUint() && v.CanInt():
		return stored.Uint() <= math.MaxInt64 && !v.OverflowInt(int64(stored.Uint()))
	case stored.CanUint() && v.CanUint():
		return !v.OverflowUint(stored.Uint())
	case stored.CanFloat() && v.Kind() == reflect.Float32:
		return cmp.Compare(float64(float32(stored.Float())), stored.Float()) == 0 // also for NaN
	}
	return stored.Kind() == v.Kind() && stored.CanConvert(v.Type())
}

// setLength makes a slice of a length. It reports whether v is now a slice or an array of that length.
func setLength(v reflect.Value, length int) bool {
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		return true
	}
	return v.Kind() == reflect.Array && v.Len() == length
}

func (d *decoder) fillStruct(v reflect.Value, fields map[string]any) error {
	if v.Kind() != reflect.Struct || d.coder.layoutOf(v.Type()).marshaler != nil {
		return errOtherType
	}
	for _, field := range d.coder.layoutOf(v.Type()).exported {
		tree, isStored := fields[field.Name]
		if !isStored {
			d.missing = field.Name
		} else if err := d.fill(v.FieldByIndex(field.Index), tree); err != nil {
			return inField(field.Name, err)
		}
	}
	return nil
}

func (d *decoder) fillTagged(v reflect.Value, tag any, parts []any) (err error) {
	switch t := v.Type(); {
	case tag == tagPointer && t.Kind() == reflect.Pointer && len(parts) == 1:
		v.Set(reflect.New(t.Elem()))
		return d.fill(v.Elem(), parts[0])
	case tag == tagList && setLength(v, len(parts)):
		for i := 0; err == nil && i < len(parts); i++ {
			err = d.fill(v.Index(i), parts[i])
		}
		return err
	case tag == tagMap && t.Kind() == reflect.Map && len(parts)%2 == 0:
		v.Set(reflect.MakeMapWithSize(t, len(parts)/2))
		for i := 0; i < len(parts); i += 2 {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			err = cmp.Or(d.fill(key, parts[i]), d.fill(value, parts[i+1]))
			if err != nil || !key.Comparable() {
				return cmp.Or(err, errOtherType)
			}
			v.SetMapIndex(key, value)
		}
		return nil
	case tag == tagInterface && t.Kind() == reflect.Interface && len(parts) == 2:
		index, isNumber := parts[0].(int64)
		if isNumber && uint64(index) < uint64(len(heldTypes)) && reflect.TypeOf(heldTypes[index]).Implements(t) {
			held := reflect.New(reflect.TypeOf(heldTypes[index])).Elem()
			err = d.fill(held, parts[1])
			v.Set(held)
			return err
		}
	case tag == tagOpaque && t.Kind() == reflect.Struct && len(parts) == 2:
		layout := d.coder.layoutOf(t)
		encoded, isSet := parts[1].([]byte)
		if parts[0] == layout.fingerprint && layout.marshaler != nil && (!isSet || layout.unmarshal(v.Addr(), encoded)) {
			return nil
		}
	}
	return errOtherType
}

// Size returns about how much memory a decoded value points to. It does not look into what an unmarshaler
// has made, which other goroutines may change. With such a part, measured is false.
func (c *Coder) Size(v reflect.Value) (size int64, measured bool) {
	var parts []reflect.Value
	switch kind := v.Kind(); {
	case kind <= reflect.Complex128 || v.IsZero():
		return 0, true
	case kind == reflect.String || isBytes(v.Type()):
		return int64(v.Len()+15) &^ 15, true // the allocator rounds up
	case kind == reflect.Struct:
		layout := c.layoutOf(v.Type())
		if layout.marshaler != nil {
			return 0, layout.isTime()
		}
		for _, field := range layout.exported {
			parts = append(parts, v.FieldByIndex(field.Index))
		}
	case kind == reflect.Map: // it has a header and at least 8 places, and may be half empty
		_, parts, _ = split(v)
		size = 64 + int64(max(8, 2*v.Len()))*int64(v.Type().Key().Size()+v.Type().Elem().Size())
	default:
		_, parts, _ = split(v)
		if kind != reflect.Array && len(parts) > 0 {
			size = int64(len(parts)) * int64(parts[0].Type().Size())
		}
	}
	measured = true
	for _, part := range parts {
		partSize, partMeasured := c.Size(part)
		size += partSize
		measured = measured && partMeasured
	}
	return size, measured
}
