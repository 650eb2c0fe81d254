package script

import (
	"math"
	"math/rand/v2"

	lua "github.com/yuin/gopher-lua"
)

func (m *machine) mathLibrary() *lua.LTable {
	functions := library{
		"random": m.drawRandom,
		"randomseed": func(L *lua.LState) int {
			m.random = rand.New(rand.NewPCG(math.Float64bits(m.number(L, 1)), 0))
			return 0
		},
		"max": m.fold(math.Max), "min": m.fold(math.Min),
		"modf": func(L *lua.LState) int {
			whole, fraction := math.Modf(m.number(L, 1))
			return results(L, lua.LNumber(whole), lua.LNumber(fraction))
		},
		"frexp": func(L *lua.LState) int {
			fraction, exponent := math.Frexp(m.number(L, 1))
			return results(L, lua.LNumber(fraction), lua.LNumber(exponent))
		},
		"ldexp": func(L *lua.LState) int { return results(L, lua.LNumber(math.Ldexp(m.number(L, 1), m.integer(L, 2)))) },
	}
	for name, f := range map[string]func(float64) float64{
		"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "sqrt": math.Sqrt,
		"exp": math.Exp, "log": math.Log, "log10": math.Log10,
		"sin": math.Sin, "cos": math.Cos, "tan": math.Tan, "asin": math.Asin, "acos": math.Acos, "atan": math.Atan,
		"sinh": math.Sinh, "cosh": math.Cosh, "tanh": math.Tanh,
		"deg": func(x float64) float64 { return x * 180 / math.Pi },
		"rad": func(x float64) float64 { return x * math.Pi / 180 },
	} {
		functions[name] = func(L *lua.LState) int { return results(L, lua.LNumber(f(m.number(L, 1)))) }
	}
	for name, f := range map[string]func(x, y float64) float64{"pow": math.Pow, "fmod": math.Mod, "mod": math.Mod, "atan2": math.Atan2} {
		functions[name] = func(L *lua.LState) int { return results(L, lua.LNumber(f(m.number(L, 1), m.number(L, 2)))) }
	}
	t := m.table(functions)
	t.RawSetString("pi", lua.LNumber(math.Pi))
	t.RawSetString("huge", lua.LNumber(math.Inf(1)))
	return t
}

func (m *machine) fold(f func(x, y float64) float64) lua.LGFunction {
	return func(L *lua.LState) int {
		n := m.number(L, 1)
		for i := 2; i <= L.GetTop(); i++ {
			n = f(n, m.number(L, i))
		}
		return results(L, lua.LNumber(n))
	}
}

// drawRandom implements math.random. It uses a generator private to this run if the script has called math.randomseed.
func (m *machine) drawRandom(L *lua.LState) int {
	n := rand.Float64()
	if m.random != nil {
		n = m.random.Float64()
	}
	if count := L.GetTop(); count > 0 {
		low, high := 1.0, math.Trunc(m.number(L, min(count, 2)))
		if count > 1 {
			low = math.Trunc(m.number(L, 1))
		}
		if low > high {
			L.ArgError(min(count, 2), "interval is empty")
		}
		n = low + math.Floor(n*(high-low+1))
	}
	return results(L, lua.LNumber(n))
}
