package script

import (
	"sort"

	lua "github.com/yuin/gopher-lua"
)

func (m *machine) tableLibrary() library {
	return library{
		"concat": m.join, "insert": m.insert, "remove": m.remove, "sort": m.sort, "maxn": m.maxIndex,
		"getn": func(L *lua.LState) int { return results(L, lua.LNumber(L.CheckTable(1).Len())) },
	}
}

func (m *machine) join(L *lua.LState) int {
	t, separator := L.CheckTable(1), ""
	if L.Get(2) != lua.LNil {
		separator = text(L, 2)
	}
	out := builder{budget: &m.budget}
	for i, last := m.optionalInteger(L, 3, 1), m.optionalInteger(L, 4, t.Len()); i <= last; i++ {
		m.spend(1)
		element := rawGet(t, lua.LNumber(i))
		if !lua.LVCanConvToString(element) {
			L.RaiseError("invalid value (%s) at index %d in table for 'concat'", element.Type(), i)
		}
		if out.add(describe(element)); i < last {
			out.add(separator)
		}
	}
	return results(L, out.value())
}

func (m *machine) insert(L *lua.LState) int {
	t := m.writable(L, L.CheckTable(1))
	end := t.Len() + 1
	place := end
	if L.GetTop() == 3 {
		place = m.integer(L, 2)
	} else if L.GetTop() != 2 {
		L.RaiseError("wrong number of arguments to 'insert'")
	}
	if place >= 1 && place < end {
		m.read((end - place) * 4)
		m.allocate(1, elementSize)
		t.Insert(place, L.Get(-1))
		m.extend(t, end, end)
	} else {
		m.rawSet(L, t, lua.LNumber(place), L.Get(-1))
	}
	return 0
}

func (m *machine) remove(L *lua.LState) int {
	t := L.CheckTable(1)
	end := t.Len()
	place := m.optionalInteger(L, 2, end)
	if place < 1 || place > end {
		return 0
	}
	m.read((end - place) * 4)
	return results(L, t.Remove(place))
}

func (m *machine) sort(L *lua.LState) int {
	t, less := L.CheckTable(1), L.OptFunction(2, nil)
	m.allocate(t.Len(), elementSize)
	elements := make([]lua.LValue, t.Len())
	for i := range elements {
		elements[i] = t.RawGetInt(i + 1)
	}
	sort.Slice(elements, func(i, j int) bool {
		m.spend(1)
		if less == nil {
			return L.LessThan(elements[i], elements[j])
		}
		return lua.LVAsBool(callOne(L, less, elements[i], elements[j]))
	})
	for i, element := range elements {
		t.RawSetInt(i+1, element)
	}
	return 0
}

func (m *machine) maxIndex(L *lua.LState) int {
	var most lua.LNumber
	for key := range m.entries(L.CheckTable(1)) {
		if n, ok := key.(lua.LNumber); ok {
			most = max(most, n)
		}
	}
	return results(L, most)
}

// entries yields a table's keys and values in the order of pairs.
func (m *machine) entries(t *lua.LTable) func(func(key, value lua.LValue) bool) {
	return func(yield func(key, value lua.LValue) bool) {
		for key, value := rawNext(t, lua.LNil); key != lua.LNil && yield(key, value); key, value = rawNext(t, key) {
			m.spend(1)
		}
	}
}
