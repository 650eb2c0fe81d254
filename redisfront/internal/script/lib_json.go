package script

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// maxJSONDepth is cjson's limit.
const maxJSONDepth = 1000

func (m *machine) jsonLibrary() *lua.LTable {
	t := m.table(library{
		"encode": func(L *lua.LState) int {
			out := builder{budget: &m.budget}
			m.encode(L, &out, L.CheckAny(1), 1)
			return results(L, out.value())
		},
		"decode": func(L *lua.LState) int {
			m.allocate(2, len(text(L, 1)))
			d := decoder{m: m, L: L, rest: []byte(text(L, 1))}
			if !json.Valid(d.rest) {
				L.RaiseError("Expected value but found invalid token")
			}
			return results(L, d.value(1))
		},
	})
	t.RawSetString("null", m.null)
	return t
}

func (m *machine) encode(L *lua.LState, out *builder, value lua.LValue, depth int) {
	m.spend(1)
	switch v := value.(type) {
	case lua.LString:
		quote(out, string(v))
	case lua.LBool:
		out.add(v.String())
	case lua.LNumber:
		if math.IsInf(float64(v), 0) || math.IsNaN(float64(v)) {
			L.RaiseError("Cannot serialise number: must not be NaN or Inf")
		}
		out.add(describe(v))
	case *lua.LTable:
		if depth > maxJSONDepth {
			L.RaiseError("Cannot serialise, excessive nesting (%d)", depth)
		}
		m.encodeTable(L, out, v, depth+1)
	default:
		if v != lua.LNil && v != m.null {
			L.RaiseError("Cannot serialise %s: type not supported", v.Type())
		}
		out.add("null")
	}
}

// encodeTable writes an array if all keys are indexes. An empty table is an object.
func (m *machine) encodeTable(L *lua.LState, out *builder, t *lua.LTable, depth int) {
	count, length, isArray := 0, 0, true
	for key := range m.entries(t) {
		count, length, isArray = count+1, max(length, arrayIndex(key)), isArray && arrayIndex(key) > 0
	}
	separator := ""
	if isArray && count > 0 {
		if length > 10 && length > 2*count {
			L.RaiseError("Cannot serialise table: excessively sparse array")
		}
		out.add("[")
		for i := range length {
			out.add(separator)
			m.encode(L, out, rawGet(t, lua.LNumber(i+1)), depth)
			separator = ","
		}
		out.add("]")
		return
	}
	out.add("{")
	for key, value := range m.entries(t) {
		if !lua.LVCanConvToString(key) {
			L.RaiseError("Cannot serialise %s: table key must be a number or string", key.Type())
		}
		out.add(separator)
		quote(out, describe(key))
		out.add(":")
		m.encode(L, out, value, depth)
		separator = ","
	}
	out.add("}")
}

// quote escapes as cjson does. Bytes that are not UTF-8 stay as they are.
func quote(out *builder, s string) {
	const special, escaped = "\"\\/\b\f\n\r\t", `"\/bfnrt`
	out.budget.read(8 * len(s))
	out.add(`"`)
	for i := range len(s) {
		if j := strings.IndexByte(special, s[i]); j >= 0 {
			out.add(`\` + escaped[j:j+1])
		} else if s[i] < ' ' || s[i] == 0x7f {
			out.add(fmt.Sprintf(`\u%04x`, s[i]))
		} else {
			out.add(s[i : i+1])
		}
	}
	out.add(`"`)
}

// decoder reads valid JSON. encoding/json would lose the order of fields, and bytes that are not UTF-8.
type decoder struct {
	m    *machine
	L    *lua.LState
	rest []byte
}

// peek returns the first byte of the next value or bracket.
func (d *decoder) peek() byte {
	d.rest = bytes.TrimLeft(d.rest, " \t\r\n,:")
	return d.rest[0]
}

func (d *decoder) value(depth int) lua.LValue {
	d.m.spend(4)
	switch d.peek() {
	case '"':
		return d.text()
	case '[', '{':
		return d.table(depth)
	}
	end := bytes.IndexAny(d.rest, " \t\r\n,]}")
	if end < 0 {
		end = len(d.rest)
	}
	word := string(d.rest[:end])
	d.rest = d.rest[end:]
	switch word {
	case "null":
		return d.m.null
	case "true", "false":
		return lua.LBool(word == "true")
	}
	n, _ := parseNumber(word)
	return lua.LNumber(n)
}

func (d *decoder) table(depth int) lua.LValue {
	if depth > maxJSONDepth {
		d.L.RaiseError("Found too many nested data structures (%d)", depth)
	}
	t, isObject := d.m.newTable(0), d.rest[0] == '{'
	d.rest = d.rest[1:]
	for i := 1; d.peek() != ']' && d.peek() != '}'; i++ {
		var key lua.LValue = lua.LNumber(i)
		if isObject {
			key = d.text()
		}
		d.m.rawSet(d.L, t, key, d.value(depth+1))
	}
	d.rest = d.rest[1:]
	return t
}

func (d *decoder) text() lua.LValue {
	var out []byte
	for d.rest = d.rest[1:]; ; {
		plain := bytes.IndexAny(d.rest, `"\`)
		out, d.rest = append(out, d.rest[:plain]...), d.rest[plain:]
		if d.rest[0] == '"' {
			d.rest = d.rest[1:]
			return d.m.copyString(out)
		}
		// Escapes in a row are read together, since two of them may be one character.
		end := 0
		for d.rest[end] == '\\' {
			if end += 2; d.rest[end-1] == 'u' {
				end += 4
			}
		}
		d.m.spend(end)
		var unescaped string
		_ = json.Unmarshal([]byte(`"`+string(d.rest[:end])+`"`), &unescaped) // The whole text is valid.
		out, d.rest = append(out, unescaped...), d.rest[end:]
	}
}
