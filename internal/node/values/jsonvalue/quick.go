package jsonvalue

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/peercache/peercache/internal/node/values/jsonscan"
)

// The quick decoder validates and decodes JSON in one pass, where encoding/json takes two. It either produces the same result
// as encoding/json, or gives up, which it does at every error and at a repeated field. Then encoding/json decodes the whole
// value again, so callers only ever see errors of encoding/json.

// decoding says which decoder handles the values of a type: this package's one-pass decoder, the type's own, or encoding/json.
type decoding uint8

const (
	byQuick    decoding = iota
	byMethod            // the type's UnmarshalJSON
	byStandard          // encoding/json, which is called for this part of the text alone
)

// maxFields is how many fields a struct may have for the one-pass decoder (type quick), which tracks them in a uint64.
const maxFields = 64

// chooseDecoding sets s.decoding, the decoder that handles the type. The shapes of its fields and element must be known.
func (s *shape) chooseDecoding() {
	t, p := s.t, reflect.PointerTo(s.t)
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		if t.Name() != "" {
			s.has |= oddities
		}
	case t.Name() == "" && p.NumMethod() > 0: // whether encoding/json calls an unnamed type's promoted methods depends on where the value is
		s.has |= oddities
	case s.readsStream, s.unusual:
		s.decoding = byStandard
	case is[json.Unmarshaler](p):
		s.decoding = byMethod
	case is[encoding.TextUnmarshaler](p), t == reflect.TypeFor[json.Number]():
		s.decoding = byStandard
	case kind == reflect.Struct:
		for i := range s.fields {
			if f := &s.fields[i]; f.quoted || f.indirect || !f.declared.IsExported() || i >= maxFields || s.foldsAcrossLevels(f) {
				s.decoding = byStandard
			}
		}
	case kind == reflect.Map && t.Key() == reflect.TypeFor[string](), kind == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		if s.elem.decoding == byStandard { // let encoding/json decode the whole collection, rather than each element separately
			s.decoding = byStandard
		}
	case kind != reflect.String && kind > reflect.Float64:
		s.decoding = byStandard
	}
}

// foldsAcrossLevels reports whether a field at another depth of embedding has the same name as f, ignoring case. Versions of
// encoding/json differ in which of the two they fill.
func (s *shape) foldsAcrossLevels(f *field) bool {
	return slices.ContainsFunc(s.fields, func(other field) bool {
		return len(other.declared.Index) != len(f.declared.Index) && strings.EqualFold(other.name, f.name)
	})
}

// quick is a one-pass JSON decoder for common types. Its methods decode the next value into v, which must be zero and
// settable. They return false to give up, and encoding/json then decodes the whole text.
type quick struct {
	jsonscan.Scanner
	// unchecked says that a JSON object may lack fields of its struct, so Read must run Type.fit to find out.
	unchecked bool
}

// decodeQuickly tries to decode b into the zero value v in one pass. If done is false, v is zero again, and the caller must use
// encoding/json. unchecked says that a JSON object may have lacked fields of its struct.
func (t *Type) decodeQuickly(b []byte, v reflect.Value) (done, unchecked bool) {
	if t.root.has&oddities != 0 || t.root.decoding != byQuick {
		return false, true
	}
	q := quick{Scanner: jsonscan.Scanner{Text: b}}
	if q.decode(v, t.root) && q.AtEnd() {
		return true, q.unchecked
	}
	v.SetZero()
	return false, true
}

func (q *quick) decode(v reflect.Value, s *shape) bool {
	switch s.decoding {
	case byMethod:
		text := q.Value()
		if s.raw { // copy the text, as json.RawMessage's UnmarshalJSON does
			v.SetBytes(append([]byte(nil), text...))
			return text != nil
		}
		return text != nil && v.Addr().Interface().(json.Unmarshaler).UnmarshalJSON(text) == nil
	case byStandard:
		q.unchecked = q.unchecked || s.has&structs != 0
		text := q.Value()
		return text != nil && json.Unmarshal(text, v.Addr().Interface()) == nil
	}
	if q.Peek() == 'n' {
		return q.Word("null")
	}
	switch v.Kind() {
	case reflect.String:
		text, ok := q.unquoted()
		v.SetString(text)
		return ok
	case reflect.Bool:
		v.SetBool(q.Word("true"))
		return v.Bool() || q.Word("false")
	case reflect.Pointer:
		v.Set(reflect.New(s.elem.t))
		return q.decode(v.Elem(), s.elem)
	case reflect.Struct:
		return q.object(v, s)
	case reflect.Slice:
		return q.slice(v, s)
	case reflect.Map:
		return q.entries(v, s)
	}
	return setNumber(v, string(q.Number()))
}

func setNumber(v reflect.Value, number string) bool {
	switch bits := v.Type().Bits(); {
	case v.CanInt():
		n, err := strconv.ParseInt(number, 10, bits)
		v.SetInt(n)
		return err == nil
	case v.CanUint():
		n, err := strconv.ParseUint(number, 10, bits)
		v.SetUint(n)
		return err == nil
	default:
		n, err := strconv.ParseFloat(number, bits)
		v.SetFloat(n)
		return err == nil
	}
}

// unquoted moves past a string, and returns its content.
func (q *quick) unquoted() (string, bool) {
	quoted, plain := q.Str()
	if quoted == nil {
		return "", false
	}
	if plain || !slices.Contains(quoted, '\\') && utf8.Valid(quoted) {
		return string(quoted[1 : len(quoted)-1]), true
	}
	var text string
	err := json.Unmarshal(quoted, &text)
	return text, err == nil
}

func (q *quick) object(v reflect.Value, s *shape) bool {
	var seen uint64
	required, next := s.required, 0
	ok := q.List('{', '}', func() bool {
		name, _ := q.Str()
		if name == nil || !q.Take(':') {
			return false
		}
		i := s.fieldNamed(name, next)
		if i < 0 {
			required = 1<<len(s.fields) - 1
			return q.Value() != nil
		}
		if seen&(1<<i) != 0 { // a repeated field: give up, because encoding/json merges the two values
			return false
		}
		seen, next = seen|1<<i, i+1
		f := &s.fields[i]
		return q.decode(v.FieldByIndex(f.declared.Index), f.shape)
	})
	if seen&required != required {
		q.unchecked = true
	}
	return ok
}

// A decoded slice whose elements have at most maxSmallElement bytes starts with room for firstElements, which saves a short
// list two allocations.
const (
	firstElements   = 4
	maxSmallElement = 64
)

func (q *quick) slice(v reflect.Value, s *shape) bool {
	if s.elem.t == reflect.TypeFor[string]() && q.plainStrings(v) { // a fast path, because lists of strings are common, and often long
		return true
	}
	n := 0
	ok := q.List('[', ']', func() bool {
		if n == 0 && s.elem.t.Size() <= maxSmallElement {
			v.Grow(firstElements)
		}
		v.Grow(1)
		n++
		v.SetLen(n)
		return q.decode(v.Index(n-1), s.elem)
	})
	if n == 0 {
		v.Set(reflect.MakeSlice(s.t, 0, 0))
	}
	return ok
}

// maxShared is the longest JSON list whose decoded strings share one allocation. It bounds the memory that one of them can retain.
const maxShared = 4 << 10

// plainStrings decodes a short list of ASCII strings without escapes, such as permissions, with one allocation for all their
// text. For any other list it returns false and consumes nothing.
func (q *quick) plainStrings(v reflect.Value) bool {
	type span struct{ from, to uint16 } // the offsets of a string's content from the start of the list
	spans, ahead := make([]span, 0, 128), q.Scanner
	ok := ahead.List('[', ']', func() bool {
		quoted, plain := ahead.Str()
		end := ahead.At - q.At
		spans = append(spans, span{uint16(end - len(quoted) + 1), uint16(end - 1)})
		return plain && end <= maxShared
	})
	if !ok || len(spans) == 0 {
		return false
	}
	start, end := spans[0].from, spans[len(spans)-1].to
	text := string(q.Text[q.At:][start:end])
	v.Grow(len(spans))
	v.SetLen(len(spans))
	list := unsafe.Slice((*string)(v.UnsafePointer()), len(spans))
	for i, s := range spans {
		list[i] = text[s.from-start : s.to-start]
	}
	q.At = ahead.At
	return true
}

func (q *quick) entries(v reflect.Value, s *shape) bool {
	v.Set(reflect.MakeMap(s.t))
	key, elem := reflect.New(s.t.Key()).Elem(), reflect.New(s.elem.t).Elem()
	return q.List('{', '}', func() bool {
		name, ok := q.unquoted()
		if elem.SetZero(); !ok || !q.Take(':') || !q.decode(elem, s.elem) {
			return false
		}
		key.SetString(name)
		v.SetMapIndex(key, elem)
		return true
	})
}
