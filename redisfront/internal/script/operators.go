package script

import (
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// Scripts are rewritten to call these globals in place of some Lua syntax. The names are not valid identifiers, so no
// variable can collide with them.
const (
	opConcat   = "(concat)"   // replaces a .. b
	opTarget   = "(target)"   // wraps the table t in the assignment t[k] = v
	opMade     = "(made)"     // charges the memory of a new table or closure; takes the size, then the object
	opKey      = "(key)"      // wraps the key k in the constructor {[k] = v}
	opKeyed    = "(keyed)"    // wraps a constructor with computed keys, to move consecutive indexes into the array
	opIndex    = "(index)"    // replaces t[k], unless k is a string literal
	opElements = "(elements)" // completes {a, f()}; takes the table {a}, its length, and the values of f()
	opBound    = "(bound)"    // converts the start, limit or step of a numeric for loop to a number
)

func (m *machine) operators() library {
	return library{
		opConcat: m.concat,
		opTarget: m.target,
		opMade: func(L *lua.LState) int {
			m.allocate(1, L.CheckInt(1)&math.MaxInt32)
			return results(L, L.Get(2))
		},
		opKey: func(L *lua.LState) int {
			if index := arrayIndex(L.Get(1)); index > 0 {
				return results(L, sparse(index))
			}
			return results(L, L.Get(1))
		},
		opKeyed: func(L *lua.LState) int {
			t := L.CheckTable(1)
			m.spend(t.Len())
			m.extend(t, 1, t.Len())
			return results(L, t)
		},
		opIndex: func(L *lua.LState) int {
			// Refund three steps, because this call takes at least four instructions where plain indexing takes one.
			m.steps -= 3
			return results(L, index(L, L.Get(1), L.Get(2)))
		},
		opElements: func(L *lua.LState) int {
			t, before := m.writable(L, L.CheckTable(1)), max(0, m.integer(L, 2))
			m.allocate(before+L.GetTop(), elementSize)
			for i := 3; i <= L.GetTop(); i++ {
				t.RawSetInt(before+i-2, L.Get(i))
			}
			return results(L, t)
		},
		opBound: func(L *lua.LState) int {
			n, ok := m.toNumber(L.Get(1))
			if !ok {
				L.RaiseError("'for' initial value, limit and step must be numbers")
			}
			return results(L, lua.LNumber(n))
		},
	}
}

// concat implements Lua's .. operator on all its arguments, from right to left, and charges the memory of the result.
func (m *machine) concat(L *lua.LState) int {
	right := L.Get(-1)
	for i := L.GetTop() - 1; i > 0; {
		first := i + 1
		for first > 1 && lua.LVCanConvToString(right) && lua.LVCanConvToString(L.Get(first-1)) {
			first--
		}
		if first > i {
			right = binaryMetamethod(L, "__concat", "concatenate", L.Get(i), right)
			i--
			continue
		}
		parts := make([]string, 0, 8)
		for j := first; j <= i; j++ {
			parts = append(parts, describe(L.Get(j)))
		}
		parts = append(parts, describe(right))
		for _, part := range parts {
			m.allocate(1, len(part))
		}
		right, i = lua.LString(strings.Join(parts, "")), first-1
	}
	return results(L, right)
}

// binaryMetamethod calls the metamethod of an operand that is not a string, or raises an error.
func binaryMetamethod(L *lua.LState, event, verb string, a, b lua.LValue) lua.LValue {
	for _, operand := range []lua.LValue{a, b} {
		if method := L.GetMetaField(operand, event); method != lua.LNil && operand.Type() != lua.LTString {
			return callOne(L, method, a, b)
		}
	}
	if lua.LVCanConvToString(a) && b.Type() != lua.LTNumber {
		a = b
	}
	L.RaiseError("attempt to %s a %s value", verb, a.Type())
	return nil
}

func callOne(L *lua.LState, function lua.LValue, args ...lua.LValue) lua.LValue {
	L.Push(function)
	L.Call(results(L, args...), 1)
	defer L.Pop(1)
	return L.Get(-1)
}

// target wraps a table in a userdata, so that an assignment to one of its fields calls machine.assign.
func (m *machine) target(L *lua.LState) int {
	return results(L, &lua.LUserData{Value: L.Get(1), Metatable: m.targetMeta})
}

// assign implements t[key] = value, including __newindex, and charges the memory of a new entry to the script's budget.
func (m *machine) assign(L *lua.LState) int {
	object, key, value := L.CheckUserData(1).Value.(lua.LValue), L.Get(2), L.Get(3)
	for range lua.MaxTableGetLoop {
		t, isTable := object.(*lua.LTable)
		handler := L.GetMetaField(object, "__newindex")
		switch {
		case isTable && (handler == lua.LNil || rawGet(t, key) != lua.LNil):
			m.rawSet(L, t, key, value)
			return 0
		case handler == lua.LNil:
			L.RaiseError("attempt to index a %s value", object.Type())
		case handler.Type() == lua.LTFunction:
			callOne(L, handler, object, key, value)
			return 0
		}
		object = handler
	}
	L.RaiseError("loop in settable")
	return 0
}

// stringArithmetic converts strings in arithmetic as Lua does. gopher-lua would read "010" as octal.
func (m *machine) stringArithmetic() library {
	methods := library{}
	for event, apply := range map[string]func(a, b float64) float64{
		"__add": func(a, b float64) float64 { return a + b },
		"__sub": func(a, b float64) float64 { return a - b },
		"__mul": func(a, b float64) float64 { return a * b },
		"__div": func(a, b float64) float64 { return a / b },
		"__mod": func(a, b float64) float64 { return a - math.Floor(a/b)*b },
		"__pow": math.Pow,
		"__unm": func(a, _ float64) float64 { return -a },
	} {
		methods[event] = func(L *lua.LState) int {
			a, ok1 := m.toNumber(L.Get(1))
			b, ok2 := m.toNumber(L.Get(-1))
			if !ok1 || !ok2 {
				return results(L, binaryMetamethod(L, event, "perform arithmetic on", L.Get(1), L.Get(-1)))
			}
			return results(L, lua.LNumber(apply(a, b)))
		}
	}
	return methods
}
