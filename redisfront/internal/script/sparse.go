package script

import (
	lua "github.com/yuin/gopher-lua"
)

// gopher-lua stores every integer key below 67 million in a table's array, and pads the array up to that key, so one
// assignment could allocate a huge array. A key that would leave a gap is therefore stored in the table's hash part, with
// the type sparse. It moves into the array once the gap is filled. All code that indexes a table with a script's key
// must use the functions in this file.

// sparse is an integer key that is stored in a table's hash part instead of its array. Scripts never see this type.
type sparse int

func (sparse) String() string       { return "sparse" }
func (sparse) Type() lua.LValueType { return lua.LTUserData }

// erased is stored under a sparse key that a script has set to nil. The key stays in the table, so that a pairs loop
// that has just cleared it can continue from it.
const erased = sparse(0)

// arrayIndex returns key if gopher-lua would keep it in a table's array, or else 0.
func arrayIndex(key lua.LValue) int {
	if n, ok := key.(lua.LNumber); ok && n >= 1 && n < lua.LNumber(lua.MaxArrayIndex) && n == lua.LNumber(int(n)) {
		return int(n)
	}
	return 0
}

// rawGet returns t[key] without calling metamethods. It also finds integer keys that are stored as sparse.
func rawGet(t *lua.LTable, key lua.LValue) lua.LValue {
	value := t.RawGet(key)
	if index := arrayIndex(key); value == lua.LNil && index > 0 {
		if value = t.RawGetH(sparse(index)); value == erased {
			return lua.LNil
		}
	}
	return value
}

// rawSet sets t[key] = value without calling metamethods, and charges a new entry to the script's memory budget.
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

// extend moves integer keys from the table's hash part into its array: those between from and to, and all that follow
// without a gap. The array must already reach the index to, unless to is 0.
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

// rawNext implements Lua's next, and converts sparse keys back to numbers.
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

// index returns object[key] as Lua does, including __index. It also finds integer keys that are stored as sparse.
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
			return L.GetTable(object, key) // yields nil, or raises the error for a value that cannot be indexed
		case handler.Type() == lua.LTFunction:
			return callOne(L, handler, object, key)
		default:
			object = handler
		}
	}
	L.RaiseError("loop in gettable")
	return nil
}
