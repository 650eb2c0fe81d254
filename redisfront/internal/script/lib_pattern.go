package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func (m *machine) patternLibrary() library {
	return library{"find": m.find, "match": m.match, "gmatch": m.gmatch, "gsub": m.gsub}
}

func (m *machine) newMatcher(L *lua.LState) *matcher {
	return &matcher{L: L, budget: &m.budget, subject: text(L, 1)}
}

// search finds the first match from start on. If there is none, end is noMatch.
func (x *matcher) search(start int, pattern string, anchored bool) (_, end int) {
	for ; start <= len(x.subject); start++ {
		if end = x.matchAt(start, pattern); end != noMatch || anchored {
			return start, end
		}
	}
	return start, noMatch
}

// values returns the captures of the last match. If the pattern has no captures, it returns the whole match.
func (x *matcher) values(start, end int) []lua.LValue {
	if len(x.captures) == 0 {
		return []lua.LValue{lua.LString(x.subject[start:end])}
	}
	values := make([]lua.LValue, len(x.captures))
	for i, c := range x.captures {
		switch c.end {
		case stillOpen:
			x.L.RaiseError("unfinished capture")
		case position:
			values[i] = lua.LNumber(c.start + 1)
		default:
			values[i] = lua.LString(x.captured(i))
		}
	}
	return values
}

// firstPlace returns the offset in subject at which string.find or string.match starts, from their optional third argument.
func (m *machine) firstPlace(L *lua.LState, subject string) int {
	return len(subject) - len(substring(subject, m.optionalInteger(L, 3, 1), -1))
}

func (m *machine) find(L *lua.LState) int {
	x, pattern := m.newMatcher(L), text(L, 2)
	from := m.firstPlace(L, x.subject)
	m.read(len(pattern))
	if lua.LVAsBool(L.Get(4)) || !strings.ContainsAny(pattern, "^$*+?.([%-") {
		i := strings.Index(x.subject[from:], pattern)
		if i < 0 {
			m.read(len(x.subject) - from)
			return results(L, lua.LNil)
		}
		m.read(i)
		return results(L, lua.LNumber(from+i+1), lua.LNumber(from+i+len(pattern)))
	}
	pattern, anchored := strings.CutPrefix(pattern, "^")
	start, end := x.search(from, pattern, anchored)
	if end == noMatch {
		return results(L, lua.LNil)
	}
	return results(L, lua.LNumber(start+1), lua.LNumber(end)) + results(L, x.values(start, end)[:len(x.captures)]...)
}

func (m *machine) match(L *lua.LState) int {
	x := m.newMatcher(L)
	pattern, anchored := strings.CutPrefix(text(L, 2), "^")
	start, end := x.search(m.firstPlace(L, x.subject), pattern, anchored)
	if end == noMatch {
		return results(L, lua.LNil)
	}
	return results(L, x.values(start, end)...)
}

func (m *machine) gmatch(L *lua.LState) int {
	x, pattern, from := m.newMatcher(L), text(L, 2), 0
	m.allocate(4, fieldSize)
	return results(L, L.NewFunction(func(L *lua.LState) int {
		x.L = L
		start, end := x.search(from, pattern, false)
		if end == noMatch {
			return 0
		}
		from = max(end, start+1)
		return results(L, x.values(start, end)...)
	}))
}

func (m *machine) gsub(L *lua.LState) int {
	x := m.newMatcher(L)
	pattern, anchored := strings.CutPrefix(text(L, 2), "^")
	L.CheckTypes(3, lua.LTString, lua.LTNumber, lua.LTTable, lua.LTFunction)
	most := m.optionalInteger(L, 4, len(x.subject)+1)
	if anchored {
		most = min(most, 1)
	}
	out := builder{budget: &m.budget}
	count, copied := 0, 0
	for from := 0; count < most; count++ {
		start, end := x.search(from, pattern, anchored)
		if end == noMatch {
			break
		}
		out.add(x.subject[copied:start])
		x.replace(&out, L.Get(3), start, end)
		from, copied = max(end, start+1), end
	}
	out.add(x.subject[copied:])
	return results(L, out.value(), lua.LNumber(count))
}

// replace appends string.gsub's replacement for one match to out. with is a string, a number, a table or a function.
func (x *matcher) replace(out *builder, with lua.LValue, start, end int) {
	whole, values := x.subject[start:end], x.values(start, end)
	switch with.Type() {
	case lua.LTTable:
		with = index(x.L, with, values[0])
	case lua.LTFunction:
		with = callOne(x.L, with, values...)
	default:
		x.expand(out, describe(with), whole, values)
		return
	}
	switch {
	case lua.LVIsFalse(with):
		out.add(whole)
	case lua.LVCanConvToString(with):
		out.add(describe(with))
	default:
		x.L.RaiseError("invalid replacement value (a %s)", with.Type())
	}
}

// expand appends a string.gsub template to out, with %0 replaced by the match, and %1 to %9 by its captures.
func (x *matcher) expand(out *builder, template, whole string, values []lua.LValue) {
	for {
		x.pay(1)
		literal, rest, _ := strings.Cut(template, "%")
		out.add(literal)
		switch {
		case rest == "":
			return
		case !isDigit(rest[0]):
			out.add(rest[:1])
		case rest[0] == '0':
			out.add(whole)
		case int(rest[0]-'1') < len(values):
			out.add(describe(values[rest[0]-'1']))
		default:
			x.L.RaiseError("invalid capture index")
		}
		template = rest[1:]
	}
}
