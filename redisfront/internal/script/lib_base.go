package script

import (
	"fmt"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// maxResults is Lua's limit for the results of unpack and string.byte.
const maxResults = 8000

func (m *machine) baseLibrary() library {
	L := m.threads[0]
	nextFunction, elementFunction := L.NewFunction(next), L.NewFunction(nextElement)
	return library{
		"assert": m.assert, "error": m.raise, "pcall": m.pcall, "xpcall": m.xpcall,
		"next": next, "select": m.selectArguments, "unpack": m.unpack,
		"tonumber": m.tonumber, "tostring": tostring, "setmetatable": m.setMetatable,
		"pairs":        func(L *lua.LState) int { return results(L, nextFunction, L.CheckTable(1), lua.LNil) },
		"ipairs":       func(L *lua.LState) int { return results(L, elementFunction, L.CheckTable(1), lua.LNumber(0)) },
		"type":         func(L *lua.LState) int { return results(L, lua.LString(L.CheckAny(1).Type().String())) },
		"getmetatable": func(L *lua.LState) int { return results(L, L.GetMetatable(L.CheckAny(1))) },
		"rawequal":     func(L *lua.LState) int { return results(L, lua.LBool(L.CheckAny(1) == L.CheckAny(2))) },
		"rawget":       func(L *lua.LState) int { return results(L, rawGet(L.CheckTable(1), L.CheckAny(2))) },
		"rawset": func(L *lua.LState) int {
			m.rawSet(L, L.CheckTable(1), L.CheckAny(2), L.CheckAny(3))
			return results(L, L.Get(1))
		},
	}
}

func (m *machine) assert(L *lua.LState) int {
	if lua.LVIsFalse(L.CheckAny(1)) {
		m.throw(L, placed(L, 1, L.OptString(2, "assertion failed!")))
	}
	return L.GetTop()
}

// line returns the script's current line number at a level of the Lua call stack, or 0 if it is unknown.
func line(L *lua.LState, level int) int {
	if frame, ok := L.GetStack(level); ok {
		if _, err := L.GetInfo("l", frame, lua.LNil); err == nil {
			return max(0, frame.CurrentLine)
		}
	}
	return 0
}

// placed prefixes an error message with the script's name and the line number at a level of the Lua call stack.
func placed(L *lua.LState, level int, message string) lua.LString {
	if n := line(L, level); n > 0 {
		message = fmt.Sprintf("%s:%d: %s", chunkName, n, message)
	}
	return lua.LString(message)
}

// raise implements Lua's function error.
func (m *machine) raise(L *lua.LState) int {
	value := L.Get(1)
	if level := m.optionalInteger(L, 2, 1); level > 0 && lua.LVCanConvToString(value) {
		value = placed(L, level, describe(value))
	}
	m.throw(L, value)
	return 0
}

func (m *machine) throw(L *lua.LState, value lua.LValue) {
	m.errorLine = line(L, 1)
	L.Error(value, 0)
}

// try makes the protected call for pcall and xpcall, passing L's arguments from index first on. On success it pushes true
// and the results, and returns nil. Otherwise it returns the error value.
//
// The function runs on a Lua stack of its own. After an error, gopher-lua closes all upvalues of the stack,
// which would detach the caller's closures from the caller's variables.
func (m *machine) try(L *lua.LState, function lua.LValue, first int) lua.LValue {
	if m.pcallDepth == maxPcallDepth {
		m.stop(fmt.Sprintf("the script exceeded its budget of %d nested pcalls", maxPcallDepth))
	}
	m.pcallDepth++
	defer func() { m.pcallDepth-- }()
	if m.pcallDepth == len(m.threads) {
		thread := lua.NewState(L.Options)
		thread.G, thread.Env = L.G, L.Env
		thread.SetContext(L.Context())
		m.threads = append(m.threads, thread)
	}
	thread := m.threads[m.pcallDepth]
	thread.SetTop(0)
	thread.Push(function)
	for i := first; i <= L.GetTop(); i++ {
		thread.Push(L.Get(i))
	}
	m.spend(thread.GetTop())
	if raised := m.protect(thread, thread.GetTop()-1, lua.MultRet); raised != nil {
		// Charge the budget extra for a caught error, because a Go panic is slow and the message may be long.
		m.spend(100)
		m.allocate(1, len(raised.String()))
		return raised
	}
	L.SetTop(0)
	L.Push(lua.LTrue)
	for i := 1; i <= thread.GetTop(); i++ {
		L.Push(thread.Get(i))
	}
	thread.SetTop(0)
	return nil
}

func (m *machine) pcall(L *lua.LState) int {
	raised := m.try(L, L.CheckAny(1), 2)
	if raised == nil {
		return L.GetTop()
	}
	// As in Redis, pcall returns the text of a failed command's error instead of its {err = ...} table.
	if t, ok := raised.(*lua.LTable); ok && lua.LVCanConvToString(t.RawGetString("err")) {
		raised = t.RawGetString("err")
	}
	return results(L, lua.LFalse, raised)
}

func (m *machine) xpcall(L *lua.LState) int {
	handler := L.CheckAny(2)
	raised := m.try(L, L.Get(1), L.GetTop()+1)
	if raised == nil {
		return L.GetTop()
	}
	L.Push(raised)
	if m.try(L, handler, L.GetTop()) != nil {
		return results(L, lua.LFalse, lua.LString("error in error handling"))
	}
	return results(L, lua.LFalse, L.Get(2))
}

func next(L *lua.LState) int {
	key, value := rawNext(L.CheckTable(1), L.Get(2))
	if key == lua.LNil {
		return results(L, lua.LNil)
	}
	return results(L, key, value)
}

func nextElement(L *lua.LState) int {
	index := L.CheckNumber(2) + 1
	if value := rawGet(L.CheckTable(1), index); value != lua.LNil {
		return results(L, index, value)
	}
	return 0
}

func (m *machine) selectArguments(L *lua.LState) int {
	count := L.GetTop() - 1
	if L.Get(1) == lua.LString("#") {
		return results(L, lua.LNumber(count))
	}
	first := m.integer(L, 1)
	if first < 0 {
		first += count + 1
	}
	if first < 1 {
		L.ArgError(1, "index out of range")
	}
	return max(0, count-first+1)
}

func (m *machine) unpack(L *lua.LState) int {
	t := L.CheckTable(1)
	first, last := m.optionalInteger(L, 2, 1), m.optionalInteger(L, 3, t.Len())
	count := max(0, last-first+1)
	if count > maxResults {
		L.RaiseError("too many results to unpack")
	}
	m.spend(count)
	for i := first; i <= last; i++ {
		L.Push(rawGet(t, lua.LNumber(i)))
	}
	return count
}

func (m *machine) tonumber(L *lua.LState) int {
	base := m.optionalInteger(L, 2, 10)
	if base < 2 || base > 36 {
		L.ArgError(2, "base out of range")
	}
	n, ok := m.toNumber(L.CheckAny(1))
	if base != 10 {
		digits := strings.ToLower(strings.Trim(text(L, 1), spaces))
		if base == 16 {
			digits = strings.TrimPrefix(digits, "0x")
		}
		whole, err := strconv.ParseUint(digits, base, 64)
		n, ok = float64(whole), err == nil
	}
	if !ok {
		return results(L, lua.LNil)
	}
	return results(L, lua.LNumber(n))
}

func tostring(L *lua.LState) int {
	if method := L.GetMetaField(L.CheckAny(1), "__tostring"); method != lua.LNil {
		return results(L, callOne(L, method, L.Get(1)))
	}
	return results(L, lua.LString(describe(L.Get(1))))
}

func (m *machine) setMetatable(L *lua.LState) int {
	t := m.writable(L, L.CheckTable(1))
	L.CheckTypes(2, lua.LTNil, lua.LTTable)
	if L.GetMetaField(t, "__metatable") != lua.LNil {
		L.RaiseError("cannot change a protected metatable")
	}
	t.Metatable = L.Get(2)
	return results(L, t)
}
