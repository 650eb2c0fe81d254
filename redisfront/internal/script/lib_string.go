package script

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func (m *machine) stringLibrary() library {
	return library{
		"byte": m.codes, "char": m.char, "format": m.format, "rep": m.repeat,
		"lower": m.transform(shiftLetters('A', 'a')), "upper": m.transform(shiftLetters('a', 'A')),
		"reverse": m.transform(slices.Reverse[[]byte]),
		"len":     func(L *lua.LState) int { return results(L, lua.LNumber(len(text(L, 1)))) },
		"sub": func(L *lua.LState) int {
			return results(L, lua.LString(substring(text(L, 1), m.integer(L, 2), m.optionalInteger(L, 3, -1))))
		},
	}
}

// substring implements string.sub. Indexes start at 1, both ends are inclusive, and a negative index counts from the end.
func substring(s string, first, last int) string {
	if first < 0 {
		first += len(s) + 1
	}
	if last < 0 {
		last += len(s) + 1
	}
	if first, last = max(first, 1), min(last, len(s)); first > last {
		return ""
	}
	return s[first-1 : last]
}

func (m *machine) codes(L *lua.LState) int {
	first := m.optionalInteger(L, 2, 1)
	s := substring(text(L, 1), first, m.optionalInteger(L, 3, first))
	if len(s) > maxResults {
		L.RaiseError("string slice too long")
	}
	m.spend(len(s))
	for i := range len(s) {
		L.Push(lua.LNumber(s[i]))
	}
	return len(s)
}

func (m *machine) char(L *lua.LState) int {
	s := make([]byte, L.GetTop())
	for i := range s {
		code := m.integer(L, i+1)
		if code < 0 || code > math.MaxUint8 {
			L.ArgError(i+1, "invalid value")
		}
		s[i] = byte(code)
	}
	return results(L, m.copyString(s))
}

func (m *machine) repeat(L *lua.LState) int {
	s, count := text(L, 1), max(0, m.integer(L, 2))
	m.allocate(count, len(s))
	return results(L, lua.LString(strings.Repeat(s, count)))
}

func (m *machine) transform(change func([]byte)) lua.LGFunction {
	return func(L *lua.LState) int {
		s := text(L, 1)
		m.allocate(2, len(s))
		changed := []byte(s)
		change(changed)
		return results(L, lua.LString(changed))
	}
}

// shiftLetters returns a function that changes the case of ASCII letters in place. from and to are 'a' or 'A'.
func shiftLetters(from, to byte) func([]byte) {
	return func(s []byte) {
		for i, c := range s {
			if c-from < 26 {
				s[i] = c - from + to
			}
		}
	}
}

// directive is one conversion of string.format, such as %-5.2f.
type directive struct {
	flags, width string
	precision    string // includes the leading dot; empty if there is no precision
	verb         byte
}

// cutDirective parses the string.format directive that follows a percent sign. As in Lua, width and precision have at
// most two digits.
func cutDirective(L *lua.LState, s string) (d directive, rest string) {
	take := func(set string) string {
		taken := s[:len(s)-len(strings.TrimLeft(s, set))]
		s = s[len(taken):]
		return taken
	}
	const digits = "0123456789"
	d.flags, d.width = take("-+ #0"), take(digits)
	if strings.HasPrefix(s, ".") {
		s = s[1:]
		d.precision = "." + take(digits)
	}
	if len(d.flags) > 5 || len(d.width) > 2 || len(d.precision) > 3 || s == "" {
		L.RaiseError("invalid format (width or precision too long)")
	}
	d.verb = s[0]
	return d, s[1:]
}

func (m *machine) format(L *lua.LState) int {
	out := builder{budget: &m.budget}
	rest := text(L, 1)
	for arg := 2; ; {
		m.spend(1)
		literal, after, found := strings.Cut(rest, "%")
		if out.add(literal); !found {
			return results(L, out.value())
		}
		if strings.HasPrefix(after, "%") {
			out.add("%")
			rest = after[1:]
			continue
		}
		var d directive
		d, rest = cutDirective(L, after)
		out.add(m.convert(L, d, arg))
		arg++
	}
}

func (m *machine) convert(L *lua.LState, d directive, arg int) string {
	switch d.verb {
	case 'd', 'i':
		return d.print('d', truncate(m.number(L, arg)))
	case 'u', 'o', 'x', 'X':
		n := m.number(L, arg)
		if n >= 1<<63 {
			n -= 1 << 64
		}
		if d.verb == 'u' {
			d.verb = 'd'
		}
		return d.print(d.verb, uint64(truncate(n)))
	case 'e', 'E', 'f', 'g', 'G':
		n := m.number(L, arg)
		if math.IsInf(n, 0) || math.IsNaN(n) {
			return d.pad(formatNumber(n, 1))
		}
		d.precision = cmp.Or(d.precision, ".6")
		return d.print(d.verb, n)
	case 'c':
		return d.pad(string([]byte{byte(m.integer(L, arg))}))
	case 's':
		s := text(L, arg)
		if d.precision != "" {
			most, _ := strconv.Atoi(d.precision[1:]) // a precision without digits means 0
			s = s[:min(len(s), most)]
		}
		return d.pad(s)
	case 'q':
		m.allocate(4, len(text(L, arg)))
		return `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`).Replace(text(L, arg)) + `"`
	}
	L.RaiseError("invalid option '%%%c' to 'format'", d.verb)
	return ""
}

func (d directive) print(verb byte, value any) string {
	return fmt.Sprintf("%"+d.flags+d.width+d.precision+string(rune(verb)), value)
}

// pad pads s with spaces to the directive's width. It counts bytes as Lua does, whereas fmt would count runes.
func (d directive) pad(s string) string {
	width, _ := strconv.Atoi(d.width) // a missing width means 0
	padding := strings.Repeat(" ", max(0, width-len(s)))
	if strings.Contains(d.flags, "-") {
		return s + padding
	}
	return padding + s
}
