package allfields

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
)

// An enum is an integer type with a marshaler for text or JSON. A release may renumber its constants, so their names
// decide. The tree has the numbers. The names follow it: for each, the offset in the tree at which its number
// ends, and then the marshaler's bytes. Values that v0.7.0 has stored have no names.

var errOtherConstant = errors.New("was stored as a constant that this release cannot read")

type enumName struct {
	end  uint64
	text []byte
}

func isEnum(t reflect.Type) bool {
	return t.PkgPath() != "" && hasJSONMarshaler(reflect.Zero(reflect.PointerTo(t)).Interface())
}

// nameOf marshals an enum. That may fail or panic for a number that is no constant.
func nameOf(v reflect.Value) (text []byte, ok bool) {
	defer func() { _ = recover() }()
	var err error
	switch m := addressable(v).Addr().Interface().(type) {
	case encoding.TextMarshaler:
		text, err = m.MarshalText()
	case json.Marshaler:
		text, err = m.MarshalJSON()
	case encoding.TextAppender:
		text, err = m.AppendText(nil)
	default:
		text, err = json.Marshal(m)
	}
	return text, err == nil
}

func hasName(v reflect.Value, want []byte) bool {
	text, ok := nameOf(v)
	return ok && bytes.Equal(text, want)
}

// parseName is the inverse of nameOf.
func parseName(pointer any, text []byte) (ok bool) {
	defer func() { _ = recover() }()
	_, isText := pointer.(encoding.TextMarshaler)
	if _, isJSON := pointer.(json.Marshaler); !isText && !isJSON {
		_, isText = pointer.(encoding.TextAppender)
	}
	if isText {
		u, canParse := pointer.(encoding.TextUnmarshaler)
		return canParse && u.UnmarshalText(text) == nil
	}
	return hasJSONMethods(reflect.TypeOf(pointer)) && json.Unmarshal(text, pointer) == nil
}

// writeName notes the name of an integer that ends at an offset, if it has one.
func (e *encoder) writeName(v reflect.Value, end int) {
	if !isEnum(v.Type()) {
		return
	}
	if text, ok := nameOf(v); ok {
		e.names.putInt(int64(end))
		e.names.putBytes(text)
	}
}

// readNames returns the names behind a tree, by their offsets. It also checks that the tree is complete.
func readNames(encoded []byte) (names []enumName, ok bool) {
	r := reader{b: encoded}
	if !r.skip() {
		return nil, false
	}
	for r.at < len(encoded) {
		end, text := r.next(), r.next()
		if end.kind != itemInt || text.kind != itemBytes {
			return nil, false
		}
		names = append(names, enumName{end.n, r.content(text)})
	}
	return names, true
}

// applyName corrects an integer that ends at an offset, if it was stored with a name that has another number now.
func (d *decoder) applyName(v reflect.Value, end int) error {
	if len(d.names) == 0 || !isEnum(v.Type()) {
		return nil
	}
	i, found := slices.BinarySearchFunc(d.names, uint64(end), func(n enumName, end uint64) int { return cmp.Compare(n.end, end) })
	if !found || hasName(v, d.names[i].text) {
		return nil
	}
	text, parsed := d.names[i].text, reflect.New(v.Type())
	if !parseName(parsed.Interface(), bytes.Clone(text)) {
		return errOtherConstant
	}
	if !parsed.Elem().Equal(v) && !hasName(parsed.Elem(), text) { // some unmarshalers give an unknown name a default
		return errOtherConstant
	}
	v.Set(parsed.Elem())
	return nil
}
