package jsonvalue

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"time"
	"unsafe"

	"github.com/peercache/peercache/internal/jsonscan"
)

// The quick encoder writes the usual parts of a value itself, and hands the others to encoding/json. It either
// gives the bytes of encoding/json, or gives up. Then encoding/json encodes the whole value again, so all errors
// are its own. It gets no type with a marshaler of the application, so none of these runs twice.

const (
	// maxQuickDepth ends the quick encoder's way through a cycle of pointers.
	maxQuickDepth = 100
	// maxPooled is the largest buffer that is used again, in bytes.
	maxPooled = 64 << 10
)

// writer is the state of the quick encoder. Its methods return false to give up.
type writer struct{ text []byte }

// encodeQuickly returns the JSON of v, or nil.
func (t *Type) encodeQuickly(v any) []byte {
	if t.root.has&(doubts|oddities) != 0 || !t.root.isWrittenQuickly() {
		return nil
	}
	w, _ := t.writers.Get().(*writer)
	if w == nil {
		w = new(writer)
	}
	var text []byte
	w.text = w.text[:0]
	if w.encode(reflect.ValueOf(v), t.root, 0) {
		text = bytes.Clone(w.text)
	}
	if cap(w.text) <= maxPooled {
		t.writers.Put(w)
	}
	return text
}

// isWrittenQuickly reports whether the quick encoder writes the outermost level of a type itself.
func (s *shape) isWrittenQuickly() bool { return s.decoding == byQuick && s.t.Kind() != reflect.Map }

func (w *writer) encode(v reflect.Value, s *shape, depth int) bool {
	switch {
	case depth > maxQuickDepth:
		return false
	case s.raw:
		return w.raw(v)
	case s.t == reflect.TypeFor[time.Time]():
		return w.time(v)
	case !s.isWrittenQuickly():
		return keepsInstants(v, s) && w.byStandard(v)
	}
	switch kind := v.Kind(); {
	case kind == reflect.String:
		w.str(v.String())
	case kind == reflect.Struct:
		return w.object(v, s, depth+1)
	case kind == reflect.Bool:
		w.text = strconv.AppendBool(w.text, v.Bool())
	case v.CanInt():
		w.text = strconv.AppendInt(w.text, v.Int(), 10)
	case v.CanUint():
		w.text = strconv.AppendUint(w.text, v.Uint(), 10)
	case v.CanFloat():
		return w.float(v)
	case v.IsNil():
		w.text = append(w.text, "null"...)
	case kind == reflect.Pointer:
		return w.encode(v.Elem(), s.elem, depth+1)
	case s.hasStrings():
		w.strings(stringsIn(v))
	default:
		return w.slice(v, s, depth+1)
	}
	return true
}

// keepsInstants reports whether encoding/json writes all times in v correctly. The shape has no doubts.
func keepsInstants(v reflect.Value, s *shape) bool {
	standIn, r := walker{}.visit(v, s, place{declared: s.t})
	return standIn == nil && r == nil
}

func (w *writer) byStandard(v reflect.Value) bool {
	text, err := json.Marshal(v.Interface())
	w.text = append(w.text, text...)
	return err == nil
}

func (w *writer) object(v reflect.Value, s *shape, depth int) bool {
	w.text = append(w.text, '{')
	first := true
	for i := range s.fields {
		f := &s.fields[i]
		value, written := f.of(v)
		if !written {
			continue
		}
		if !first {
			w.text = append(w.text, ',')
		}
		first = false
		w.text = append(w.text, f.label...)
		if !w.encode(value, f.shape, depth) {
			return false
		}
	}
	w.text = append(w.text, '}')
	return true
}

func (w *writer) slice(v reflect.Value, s *shape, depth int) bool {
	w.text = append(w.text, '[')
	for i := range v.Len() {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		if !w.encode(v.Index(i), s.elem, depth) {
			return false
		}
	}
	w.text = append(w.text, ']')
	return true
}

func (w *writer) strings(list []string) {
	w.text = append(w.text, '[')
	for i, text := range list {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		w.str(text)
	}
	w.text = append(w.text, ']')
}

func (w *writer) str(text string) {
	if needsEscape(unsafe.Slice(unsafe.StringData(text), len(text))) {
		quoted, _ := json.Marshal(text) // a string cannot fail
		w.text = append(w.text, quoted...)
		return
	}
	w.text = append(w.text, '"')
	w.text = append(w.text, text...)
	w.text = append(w.text, '"')
}

// needsEscape reports whether text has a byte that encoding/json may not write as it is. It looks at eight bytes
// at a time, as jsonscan does.
func needsEscape(text []byte) bool {
	const size = 8
	if len(text) < size {
		padded := [size]byte{'a', 'a', 'a', 'a', 'a', 'a', 'a', 'a'}
		copy(padded[:], text)
		return hasSpecial(binary.LittleEndian.Uint64(padded[:]))
	}
	for i := 0; i+size < len(text); i += size {
		if hasSpecial(binary.LittleEndian.Uint64(text[i:])) {
			return true
		}
	}
	return hasSpecial(binary.LittleEndian.Uint64(text[len(text)-size:]))
}

// hasSpecial reports whether one of eight bytes is a control character, not ASCII, or one of "&<>\.
func hasSpecial(w uint64) bool {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	quoteOrAmpersand := (w | ones*4) ^ ones*'&' // the two differ in one bit
	angle := (w | ones*2) ^ ones*'>'            // so do these
	backslash := w ^ ones*'\\'
	return (w|(w-ones*' ')|(quoteOrAmpersand-ones)|(angle-ones)|(backslash-ones))&highs != 0
}

// float leaves the numbers that have an exponent, or are none, to encoding/json.
func (w *writer) float(v reflect.Value) bool {
	f := v.Float()
	if size := math.Abs(f); f != 0 && !(1e-5 < size && size < 1e20) {
		return w.byStandard(v)
	}
	w.text = strconv.AppendFloat(w.text, f, 'f', -1, v.Type().Bits())
	return true
}

func (w *writer) time(v reflect.Value) bool {
	t, _ := reflect.TypeAssert[time.Time](v)
	if _, moved := inWholeZone(t); moved {
		return false
	}
	text, err := t.AppendText(append(w.text, '"'))
	if err != nil {
		return false
	}
	w.text = append(text, '"')
	return true
}

// raw copies a json.RawMessage that is a number, a word or a string without an escape.
func (w *writer) raw(v reflect.Value) bool {
	text := v.Bytes()
	s := jsonscan.Scanner{Text: text}
	if len(text) == 0 || text[0] == '[' || text[0] == '{' || len(s.Value()) != len(text) || needsEscape(bytes.Trim(text, `"`)) {
		return w.byStandard(v)
	}
	w.text = append(w.text, text...)
	return true
}
