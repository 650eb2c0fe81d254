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

// An enum is an integer type with a marshaler for text or JSON. An application may renumber its constants, so the decoder
// goes by their names. The encoded tree holds the numbers, and a list of names follows it. Each item has the offset in
// the tree at which the number ends, and then the marshaler's bytes. Values stored by v0.7.0 have no such list.

var errOtherConstant = errors.New("was stored as a constant that this release cannot read")

type enumName struct {
	end  uint64
	text []byte
}

func isEnum(t reflect.Type) bool {
	return t.PkgPath() != "" && hasJSONMarshaler(reflect.Zero(reflect.PointerTo(t)).Interface())
}

// nameOf returns the name that an enum's marshaler gives v. ok is false if the marshaler fails or panics, as it may for a
// number that is not one of the constants.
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

// parseName sets the enum at pointer to the constant that nameOf names text, and reports whether its unmarshaler succeeded.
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

// writeName records the constant's name if v is an enum. end is the offset in the encoded tree at which v's number ends.
func (e *encoder) writeName(v reflect.Value, end int) {
	if !isEnum(v.Type()) {
		return
	}
	if text, ok := nameOf(v); ok {
		e.names.putInt(int64(end))
		e.names.putBytes(text)
	}
}

// readNames returns the enum names that follow the encoded tree, sorted by offset. ok is false if the input is truncated or invalid.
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

// applyName updates the decoded enum v if its constant has been renumbered since it was stored. end is the offset at which
// v's number ends in the input. It fails if the stored name no longer exists.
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
