//go:build long

package jsonvalue

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"
)

// trip is a value of a static type, on its way through a cache.
type trip struct {
	t     reflect.Type
	value any
}

func of[V any](v V) trip { return trip{reflect.TypeFor[V](), v} }

func (p trip) back() (any, error) {
	typ, into := For(p.t), reflect.New(p.t)
	b, err := typ.Marshal(p.value, math.MaxInt)
	if err != nil {
		return nil, err
	}
	if err := typ.Unmarshal(b, into.Interface()); err != nil || typ.fit(b).Incomplete {
		return fmt.Sprintf("%s is accepted, and unreadable or a mismatch (%v)", b, err), nil
	}
	return into.Elem().Interface(), nil
}

func bigOf(text string) *big.Int {
	n, _ := new(big.Int).SetString(text, 10)
	return n
}

func TestComesBackAsItWas(t *testing.T) {
	type mixed struct {
		Cents big.Int
		Shown shown
		Map   map[code]hidden `json:",omitempty"`
		ID    int64           `json:"id,string"`
		Name  string          `json:",string"`
		Code  code            `json:",omitzero"`
		Err   error
		Skip  func() `json:",omitzero"`
	}
	for _, p := range []trip{
		of(mixed{Cents: *big.NewInt(5), Shown: shown{3}, ID: math.MaxInt64, Name: "a", Code: 4}),
		of(map[string][1]hidden{"k": {{7}}}),
		of(map[int]map[string]big.Rat{1: {"k": *big.NewRat(1, 3)}}),
		of(shown{3}), of(lopsided{3}), of(code(3)), of(hidden{3}), of(euros(0)),
		of(account{Name: "ada", Password: "p", Cents: *big.NewInt(5)}),
		of(map[string]account{"k": {Password: "p", Cents: *big.NewInt(5)}}),
		of(price{cents: 5}),
		of(chooser{big.NewInt(5)}),
		of(aliased{Cents: *big.NewInt(5), Any: 1.5}),
		of(struct{ big.Int }{*big.NewInt(5)}),
		of(map[upper]int{"A": 1}),
		of(struct{ *inner }{}),
		of[fmt.Stringer](nil),
		of(json.Number("1e400")),
		of(json.RawMessage(`[1152921504606847000]`)),
	} {
		if got, err := p.back(); err != nil || !reflect.DeepEqual(got, p.value) {
			t.Errorf("%v: got %v, %v, want %v", p.t, got, err, p.value)
		}
	}
}

// If neither form has all of a value, the marshaler decides.
func TestMarshalerThatIsNeeded(t *testing.T) {
	if got, err := of(price{"net", 5}).back(); got != (price{cents: 5}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestInInterfaces(t *testing.T) {
	for _, c := range []struct{ value, want any }{
		{3, 3.0},
		{int64(1 << 60), float64(1 << 60)},
		{float64(1 << 60), float64(1 << 60)},
		{1e23, 1e23},
		{math.SmallestNonzeroFloat64, math.SmallestNonzeroFloat64},
		{float32(0.1), 0.1},
		{json.Number("1.50000000000000000000"), 1.5},
		{json.Number("0e999999999"), 0.0},
		{int64(9007199254740993), int64(9007199254740993)},
		{int64(-9007199254740993), int64(-9007199254740993)},
		{int64(1152921504606847000), int64(1152921504606847000)}, // how the float64 2^60 is written
		{json.RawMessage(`[1152921504606847000,"1152921504606847000"]`), []any{int64(1152921504606847000), "1152921504606847000"}},
		{uint64(math.MaxUint64), uint64(math.MaxUint64)},
		{*bigOf("100000000000000000000000"), json.Number("100000000000000000000000")},
		{json.Number("0.12345678901234567890123"), json.Number("0.12345678901234567890123")},
		{json.Number("1e400"), json.Number("1e400")},
		{json.Number("1e-400"), json.Number("1e-400")},
		{hidden{9007199254740993}, []any{int64(9007199254740993)}},
		{shown{3}, map[string]any{"N": 3.0}},
		{code(3), 3.0},
		{lopsided{3}, map[string]any{"N": 3.0}},
		{price{cents: 5}, map[string]any{"Cents": 5.0}},
		{color(1), "secret"},
		{struct{ S fmt.Stringer }{time.Second}, map[string]any{"S": 1e9}},
		{"a\xff", "a\ufffd"},
	} {
		// The second element makes the decoder take its slower way.
		for _, other := range []any{nil, int64(math.MaxInt64)} {
			type holder struct{ In map[int][]any }
			got, err := of(&holder{map[int][]any{1: {c.value, other}}}).back()
			if want := (&holder{map[int][]any{1: {c.want, other}}}); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%T %v: got %#v, %v, want %#v", c.value, c.value, got, err, want)
			}
		}
	}
}

func TestBigFloat(t *testing.T) {
	type wrapped struct{ big.Float }
	for _, f := range []*big.Float{big.NewFloat(0.1), big.NewFloat(-1e300), new(big.Float), new(big.Float).SetInf(true), big.NewFloat(0.1).SetPrec(500)} {
		got, err := of(wrapped{*f}).back()
		if w, ok := got.(wrapped); !ok || w.Cmp(f) != 0 {
			t.Errorf("%v: got %v, %v", f, got, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	type item struct{ Price float64 }
	ring, loop, deep := &chain{}, map[string]any{}, &chain{}
	ring.Next, loop["secret"] = ring, loop
	for range maxNesting {
		deep = &chain{deep}
	}
	third := new(big.Float).SetPrec(200).SetRat(big.NewRat(1, 3))
	refused := map[string]trip{
		"field Items[].Price is not a finite":       of(struct{ Items map[string]item }{map[string]item{"secret": {math.NaN()}}}),
		"element [][] is not a finite":              of[any](map[string]any{"secret": []float32{float32(math.Inf(1))}}),
		"it is of the interface type fmt.Stringer":  of[fmt.Stringer](time.Second),
		"field Err is of the interface type error":  of(struct{ Err error }{fmt.Errorf("secret")}),
		"field Run is a func()":                     of(struct{ Run func() }{}),
		"field N is a json.Number":                  of(struct{ N json.Number }{"secret"}),
		"field Raw is a json":                       of(struct{ Raw json.RawMessage }{[]byte("secret")}),
		"field At is a time.Time":                   of(struct{ At time.Time }{time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)}),
		"field C is a jsonvalue.color that cannot":  of(struct{ C color }{1}),
		"element [] is a jsonvalue.shown that":      of([]shown{{1}}),
		"field F is a jsonvalue.failing that fails": of(struct{ F failing }{}),
		"field E is a jsonvalue.euros that would":   of(struct{ E euros }{1001}),
		"field F is a big.Float that would":         of(struct{ F *big.Float }{third}),
		"field C is a jsonvalue.cents":              of(struct{ C cents }{cents(*big.NewInt(1001))}),
		"it is a jsonvalue.aliased that would":      of(aliased{Any: int64(9007199254740993)}),
		"field M has keys of type jsonvalue.color":  of(struct{ M map[color]int }{map[color]int{1: 1}}),
		"it has keys of type jsonvalue.upper":       of(map[upper]int{"secret": 1}),
		"it has keys of type jsonvalue.code":        of(map[code]int{1001: 1}),
		"field A is behind an embedded pointer":     of(struct{ *inner }{&inner{}}),
		"whose unmarshaler panics":                  of(struct{ *big.Int }{big.NewInt(1001)}),
		"Next.Next… contains itself":                of(ring),
		"[][]… contains itself":                     of(loop),
		"it contains itself, or is nested":          of(deep),
	}
	for want, v := range map[string]any{
		"it has keys of type float64":            map[float64]int{1001: 1},
		"field T is a struct { time.Time } that": struct{ T struct{ time.Time } }{},
	} {
		p := trip{reflect.TypeOf(v), v}
		if !onV2 {
			refused[want] = p
		} else if got, err := p.back(); err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%v comes back as %v, %v", v, got, err)
		}
	}
	for want, p := range refused {
		_, err := p.back()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "1001") {
			t.Errorf("%v: error %v, want %q and no value", p.t, err, want)
		}
	}
}

func BenchmarkAgainstJSON(b *testing.B) {
	type session struct {
		User, Name string
		Roles      []string
		Expires    time.Time
		Channels   []struct{ ID, Permissions int64 }
	}
	type priced struct {
		Name  string
		Price *big.Int
	}
	for name, p := range map[string]trip{
		"struct":  of(session{"4711", "Ada Lovelace", []string{"admin", "customer"}, time.Unix(1e9, 0), make([]struct{ ID, Permissions int64 }, 3)}),
		"any":     of(map[string]any{"id": 4711, "name": "Ada Lovelace", "roles": []any{"admin", "customer"}, "price": 10.01}),
		"methods": of(priced{"A book", big.NewInt(1001)}),
	} {
		typ := For(p.t)
		text, _ := typ.Marshal(p.value, math.MaxInt)
		for way, f := range map[string]func(){
			"write/json": func() { _, _ = json.Marshal(p.value) },
			"write/here": func() { _, _ = typ.Marshal(p.value, math.MaxInt) },
			"read/json":  func() { _ = json.Unmarshal(text, reflect.New(p.t).Interface()) },
			"read/here":  func() { _, _ = typ.Unmarshal(text, reflect.New(p.t).Interface()), typ.fit(text) },
		} {
			b.Run(name+"/"+way, func(b *testing.B) {
				for b.Loop() {
					f()
				}
			})
		}
	}
}
