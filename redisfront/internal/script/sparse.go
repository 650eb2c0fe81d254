package script

import (
	lua "github.com/yuin/gopher-lua"
)

// gopher-lua keeps each index below 67 million in a table's array, and fills the array up to it. So an
// index that does not follow the table's length gets a key of the type sparse, which is hashed. It moves
// into the array when the length reaches it. All that takes an index from a script must use this file.

// sparse stands for an index. No script sees such a value.
type sparse int

func (sparse) String() string       { return "sparse" }
func (sparse) Type() lua.LValueType { return lua.LTUserData }

// erased is the value of a sparse key that was set to nil. A loop that has just done so goes on from that key.
const erased = sparse(0)

// arrayIndex returns key if gopher-lua would keep it in a table's array, or else 0.
func arrayIndex(key lua.LValue) int {
	if n, ok := key.(lua.LNumber); ok && n >= 1 && n < lua.LNumber(lua.MaxArrayIndex) && n == lua.LNumber(int(n)) {
		return int(n)
	}
	return 0
}

// rawGet is t[key] without metamethods.
func rawGet(t *lua.LTable, key lua.LValue) lua.LValue {
	value := t.RawGet(key)
	if index := arrayIndex(key); value == lua.LNil && index > 0 {
		if value = t.RawGetH(sparse(index)); value == erased {
			return lua.LNil
		}
	}
	return value
}

// rawSet is t[key] = value without metamethods. It pays for a new entry.
func (m *machine) rawSet(L *lua.LState, t *lua.LTable, key, value lua.LValue) {
	index := arrayIndex(key)
	switch {
	case m.writable(L, t).RawGet(key) != lua.LNil || key == lua.LNil:
		L.RawSet(t, key, value)
	case value == lua.LNil:
		if rawGet(t, key) != lua.LNil {
			t.RawSetH(sparse(index), erased)
		}
	case index == 0:
		m.allocate(1, fieldSize)
		L.RawSet(t, key, value)
	case index > t.Len()+1:
		if t.RawGetH(sparse(index)) == lua.LNil {
			m.allocate(1, fieldSize)
		}
		t.RawSetH(sparse(index), value)
	default:
		m.allocate(1, elementSize)
		t.RawSetInt(index, value)
		m.extend(t, index, index)
	}
}

// extend moves sparse keys into the array: those between from and to, and all that follow without a gap.
// The array must have the index to, unless that is 0.
func (m *machine) extend(t *lua.LTable, from, to int) {
	for i := from; ; i++ {
		if value := t.RawGetH(sparse(i)); value != lua.LNil {
			if t.RawSetH(sparse(i), lua.LNil); value != erased && t.RawGetInt(i) == lua.LNil {
				m.spend(1)
				m.allocate(1, elementSize)
				t.RawSetInt(i, value)
			}
		} else if i > to {
			return
		}
		if i > to && t.RawGetInt(i) == lua.LNil {
			return
		}
	}
}

// rawNext is Lua's next.
func rawNext(t *lua.LTable, key lua.LValue) (_, value lua.LValue) {
	if index := arrayIndex(key); index > 0 && t.RawGetH(sparse(index)) != lua.LNil {
		key = sparse(index)
	}
	for key, value = t.Next(key); value == erased; {
		key, value = t.Next(key)
	}
	if index, ok := key.(sparse); ok {
		key = lua.LNumber(index)
	}
	return key, value
}

// index is object[key].
func index(L *lua.LState, object, key lua.LValue) lua.LValue {
	if arrayIndex(key) == 0 {
		return L.GetTable(object, key)
	}
	for range lua.MaxTableGetLoop {
		if t, ok := object.(*lua.LTable); ok {
			if value := rawGet(t, key); value != lua.LNil {
				return value
			}
		}
		switch handler := L.GetMetaField(object, "__index"); {
		case handler == lua.LNil:
			return L.GetTable(object, key) // nil, or the error
		case handler.Type() == lua.LTFunction:
			return callOne(L, handler, object, key)
		default:
			object = handler
		}
	}
	L.RaiseError("loop in gettable")
	return nil
}
