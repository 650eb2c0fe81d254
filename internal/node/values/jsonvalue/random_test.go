//go:build long

package jsonvalue

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"
)

// maker makes random types and values.
type maker struct {
	*rand.Rand
	lossy         bool // it may embed what hides another field
	noPointerKeys bool // for reflect.DeepEqual, which compares their addresses

	risky    bool // it has made a part that may be refused
	oddNames bool // it has made a key or a member that may be refused, even if encoding/json keeps all numbers
	hasRest  bool
	fields   int // how many it has named
}

// sample is a type with methods that holds one number.
type sample interface{ number() *int64 }

func pick[T any](m *maker, from ...T) T { return from[m.IntN(len(from))] }

var leaves = []reflect.Type{
	reflect.TypeFor[bool](), reflect.TypeFor[int8](), reflect.TypeFor[int](), reflect.TypeFor[int64](), reflect.TypeFor[uint64](),
	reflect.TypeFor[float32](), reflect.TypeFor[float64](), reflect.TypeFor[string](), reflect.TypeFor[[]byte](),
	reflect.TypeFor[any](), reflect.TypeFor[any](), reflect.TypeFor[any](), reflect.TypeFor[fmt.Stringer](),
	reflect.TypeFor[big.Int](), reflect.TypeFor[big.Float](), reflect.TypeFor[big.Rat](), reflect.TypeFor[json.Number](),
	reflect.TypeFor[time.Time](), reflect.TypeFor[time.Duration](), reflect.TypeFor[hidden](), reflect.TypeFor[code](),
	reflect.TypeFor[shown](), reflect.TypeFor[color](), reflect.TypeFor[tree](), reflect.TypeFor[embedding](),
	reflect.TypeFor[json.RawMessage](), reflect.TypeFor[intPointer](),
}

type intPointer *int

// oddKeys are the types of keys that may not come back.
var oddKeys = []reflect.Type{
	reflect.TypeFor[any](), reflect.TypeFor[*string](), reflect.TypeFor[*big.Int](), reflect.TypeFor[bool](),
	reflect.TypeFor[float32](), reflect.TypeFor[float64](), reflect.TypeFor[json.Number](), reflect.TypeFor[code](),
}

var tagOptions = []string{
	"", "", "", "", ",omitempty", ",omitzero", ",string", ",string ", ",omitempty!", ",case:strict", ",case:ignore", ",required",
	",inline", ",unknown", ",embed", ",embed", ",embed", ",embed", ",embed,string",
}

func (m *maker) typ(depth int) reflect.Type {
	if depth <= 0 {
		return pick(m, leaves...)
	}
	switch m.IntN(7) {
	case 0:
		return reflect.PointerTo(m.typ(depth - 1))
	case 1:
		return reflect.SliceOf(m.typ(depth - 1))
	case 2:
		return reflect.ArrayOf(m.IntN(3), m.typ(depth-1))
	case 3:
		return reflect.MapOf(m.keyType(), m.typ(depth-1))
	}
	fields := make([]reflect.StructField, 1+m.IntN(4))
	first := m.fields
	if !m.lossy {
		m.fields += len(fields)
	}
	for i := range fields {
		fields[i] = m.field(first+i, m.typ(m.IntN(depth)))
	}
	return reflect.StructOf(fields)
}

func (m *maker) keyType() reflect.Type {
	odd := pick(m, oddKeys...)
	if m.IntN(3) > 0 || m.noPointerKeys && odd.Kind() == reflect.Pointer {
		return pick(m, reflect.TypeFor[string](), reflect.TypeFor[string](), reflect.TypeFor[int64]())
	}
	m.oddNames = true
	return odd
}

func (m *maker) field(i int, t reflect.Type) reflect.StructField {
	name := pick(m, "", "", "", "", fmt.Sprint("f", i), fmt.Sprint("é&", i), fmt.Sprint("price€", i), fmt.Sprint("a", i, "'b"))
	option := pick(m, tagOptions...)
	if m.IntN(100) == 0 {
		option, m.risky = ",format:unix", true
	}
	if name == "" && strings.HasPrefix(option, ",embed") && !m.mayEmbed(t) {
		option = ""
	}
	return reflect.StructField{Name: fmt.Sprint("F", i), Type: t, Tag: reflect.StructTag(`json:"` + name + option + `"`)}
}

// mayEmbed allows one rest, and the structs whose fields have names of their own.
func (m *maker) mayEmbed(t reflect.Type) bool {
	if restType(t) == nil {
		return m.lossy || pointee(t).Kind() != reflect.Struct || pointee(t).Name() == ""
	}
	isFirst := !m.hasRest
	m.hasRest, m.oddNames = true, true
	return m.lossy || isFirst
}

// key returns a key of a map. Some are written alike, or like the name of a field.
func (m *maker) key(t reflect.Type) reflect.Value {
	if t.Kind() == reflect.Interface {
		return reflect.ValueOf(pick[any](m, "1", "1", "secret", 1, 1.0, code(1)))
	}
	if t == reflect.TypeFor[string]() && m.IntN(3) == 0 {
		return reflect.ValueOf(fmt.Sprint(pick(m, "f", "F"), m.IntN(3)))
	}
	return m.value(t, 1)
}

func (m *maker) integer() int64 {
	return pick(m, 0, m.Int64N(100), -m.Int64(), m.Int64(), 1<<53+m.Int64N(3), m.Int64()/1000*1000, m.Int64()>>12<<12, math.MinInt64)
}

func (m *maker) float() float64 {
	if m.IntN(40) == 0 {
		m.risky = true
		return pick(m, math.NaN(), math.Inf(-1))
	}
	return pick(m, 0, m.NormFloat64(), float64(m.integer()), math.Ldexp(m.Float64(), m.IntN(200)-100))
}

// value returns a random value of a type.
func (m *maker) value(t reflect.Type, depth int) reflect.Value {
	v := reflect.New(t).Elem()
	m.fill(v, depth)
	return v
}

func (m *maker) fill(v reflect.Value, depth int) {
	if v.CanInterface() && m.fillSpecial(v.Addr().Interface()) {
		return
	}
	switch t, some := v.Type(), depth > 0 && m.IntN(5) > 0; {
	case v.CanInt():
		v.SetInt(m.integer())
	case v.CanUint():
		v.SetUint(uint64(m.integer()))
	case v.CanFloat():
		v.SetFloat(m.float())
	case t.Kind() == reflect.Bool:
		v.SetBool(some)
	case t.Kind() == reflect.String:
		v.SetString(pick(m, "", "secret", "secret\xff", `"secret\`, "<secret>", "12345678901234567890"))
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			m.fill(v.Field(i), depth-1)
			m.risky = m.risky || t.Field(i).Tag.Get("json") != "" && pointee(t.Field(i).Type) == reflect.TypeFor[code]() // with "string"
		}
	case t.Kind() == reflect.Slice && some:
		v.Set(reflect.MakeSlice(t, m.IntN(3), 2))
		fallthrough
	case t.Kind() == reflect.Array:
		for i := range v.Len() {
			m.fill(v.Index(i), depth-1)
		}
	case !some:
	case t.Kind() == reflect.Pointer:
		v.Set(m.value(t.Elem(), depth-1).Addr())
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range m.IntN(3) {
			v.SetMapIndex(m.key(t.Key()), m.value(t.Elem(), depth-1))
		}
	case t.NumMethod() == 0:
		v.Set(m.value(m.typ(m.IntN(3)), depth-1))
	default:
		m.risky = true
		v.Set(reflect.ValueOf(time.Second))
	}
}

// fillSpecial fills the types with methods, and reports whether that is all.
func (m *maker) fillSpecial(p any) bool {
	switch p := p.(type) {
	case *big.Int:
		p.Lsh(big.NewInt(m.integer()), pick[uint](m, 0, 0, 70))
	case *big.Rat:
		p.SetFrac64(m.integer(), 1+m.Int64N(9))
	case *big.Float:
		p.SetPrec(pick[uint](m, 24, 53, 64, 200)).SetRat(big.NewRat(m.integer(), 1+m.Int64N(9)))
		m.risky = m.risky || p.MinPrec() > 64
	case *json.Number:
		*p = json.Number(fmt.Sprint(m.integer(), pick(m, "", "", ".0", ".25", "e-30", "e30")))
	case *time.Time:
		*p = time.Unix(m.Int64N(1e10), m.Int64N(1e9)).UTC()
	case *hidden:
		p.n = m.integer()
	case sample:
		*p.number() = m.integer()
	case *json.RawMessage:
		*p = pick(m, nil, []byte(`[true]`), []byte(`{"secret":true}`), []byte(`{"secret":true}`), []byte(`{"f1":null}`))
	case *shown, *color:
		m.risky = true
		return false
	default:
		return false
	}
	return true
}
