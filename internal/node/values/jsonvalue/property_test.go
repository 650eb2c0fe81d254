//go:build long

package jsonvalue

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	seeds     = flag.Uint64("seeds", 4000, "how many random types TestProperty tries")
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestProperty")
)

// Each seed makes a type and a value. The value comes back with all its numbers, or is refused for
// a reason. If encoding/json alone keeps its numbers, it comes back as that returns it. Both read
// each other's bytes.
func TestProperty(t *testing.T) {
	outcomes := make(map[string]uint64)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		m := &maker{Rand: rand.New(rand.NewPCG(seed, 0))}
		v := m.value(m.typ(m.IntN(4)), 5)
		outcome, err := checkTrip(v, m)
		if err != nil {
			t.Fatalf("-seed %d -seeds 1: %v: %v", seed, v.Type(), err)
		}
		outcomes[outcome]++
	}
	t.Log(outcomes)
	for _, outcome := range []string{"as encoding/json", "better than encoding/json", "refused"} {
		if outcomes[outcome] < *seeds/20 {
			t.Errorf("too few values are %q", outcome)
		}
	}
}

func checkTrip(v reflect.Value, m *maker) (outcome string, _ error) {
	typ := For(v.Type())
	read := func(unmarshal func([]byte, any) error, b []byte) (reflect.Value, error) {
		p := reflect.New(v.Type())
		return p.Elem(), unmarshal(b, p.Interface())
	}
	oldText, _ := json.Marshal(v.Interface())
	old, oldErr := read(json.Unmarshal, oldText)
	if _, err := read(typ.Unmarshal, oldText); oldErr == nil && (err != nil || typ.fit(oldText).Incomplete) {
		return "", fmt.Errorf("%s of encoding/json is a miss: %v", oldText, err)
	}
	worked := oldErr == nil && sameNumbers(old, v)

	text, err := typ.Marshal(v.Interface(), math.MaxInt)
	if err != nil {
		mayRefuse := m.oddNames || m.risky && !worked
		if !mayRefuse || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "makes encoding/json fail") {
			return "", fmt.Errorf("%s is refused: %w", oldText, err)
		}
		return "refused", nil
	}
	got, err := read(typ.Unmarshal, text)
	if err != nil || typ.fit(text).Incomplete {
		return "", fmt.Errorf("%s is a miss: %v", text, err)
	}
	if _, err := read(json.Unmarshal, text); err != nil {
		return "", fmt.Errorf("encoding/json cannot read %s: %w", text, err)
	}
	if !sameNumbers(got, v) {
		return "", fmt.Errorf("%s has the numbers\n%v, want\n%v", text, numbers(got), numbers(v))
	}
	if reflect.DeepEqual(got.Interface(), old.Interface()) && oldErr == nil {
		return "as encoding/json", nil
	}
	if worked && !skipsMarshaler(v) {
		return "", fmt.Errorf("got %#v, but encoding/json gives %#v", got, old)
	}
	return "better than encoding/json", nil
}

// parts calls f for v and its parts, until f returns false. loose says that a part is in an interface.
// It knows the rules of encoding/json only as far as the types of these tests need.
func parts(v reflect.Value, loose bool, f func(v reflect.Value, loose bool) bool) {
	if !v.IsValid() || v.CanInterface() && !f(v, loose) {
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		parts(v.Elem(), loose || v.Kind() == reflect.Interface, f)
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, elem := range v.Seq2() {
			parts(elem, loose, f)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			d := v.Type().Field(i)
			dropped := d.Name == "C" || v.Type() == reflect.TypeFor[Outer]() && !d.Anonymous // hidden in embedding
			if !dropped {
				parts(v.Field(i), loose, f)
			}
		}
	}
}

// sameNumbers reports whether got has the numbers of want, and no others but 0.
func sameNumbers(got, want reflect.Value) bool {
	left := make(map[string]int)
	have, need := numbers(got), numbers(want)
	for _, forms := range have {
		left[forms[0]]++
	}
	slices.SortStableFunc(need, func(a, b []string) int { return len(a) - len(b) })
	for _, forms := range need {
		i := slices.IndexFunc(forms, func(form string) bool { return left[form] > 0 })
		if i < 0 {
			return false
		}
		left[forms[i]]--
	}
	return len(have) == len(need)
}

// exact returns a number as a fraction, or "0" for another text.
func exact(text string) string {
	if r, ok := new(big.Rat).SetString(text); ok {
		return r.RatString()
	}
	return "0"
}

// numbers lists the numbers in a value but 0. Each has its exact value first. A float64 and its
// shortest digits count as one number, so that 0.1 is 0.1 in any type. An integer has no second
// form. In an interface a number may come back as a string, so strings count too.
func numbers(v reflect.Value) (list [][]string) {
	add := func(forms ...string) {
		for i := range forms {
			forms[i] = exact(forms[i])
		}
		if forms[0] != "0" {
			list = append(list, forms)
		}
	}
	parts(reflect.ValueOf(v.Interface()), v.Kind() == reflect.Interface, func(v reflect.Value, loose bool) bool {
		switch p := addressable(v).Addr().Interface().(type) {
		case *big.Int, *big.Rat:
			add(fmt.Sprint(p))
		case *json.Number:
			if f, _ := p.Float64(); strings.ContainsAny(strings.TrimSuffix(string(*p), ".0"), ".e") && exact(fmt.Sprint(f)) == exact(string(*p)) {
				add(string(*p), fmt.Sprintf("%x", f))
			} else {
				add(string(*p))
			}
		case *big.Float:
			if loose {
				add(p.Text('g', -1))
			} else {
				add(p.Text('p', 0))
			}
		case *hidden:
			add(fmt.Sprint(p.n))
		case sample:
			add(fmt.Sprint(*p.number()))
		case *[]byte, *json.RawMessage, *color:
		case *float32:
			wide, _ := strconv.ParseFloat(fmt.Sprint(*p), 64)
			add(fmt.Sprint(*p), fmt.Sprintf("%x", wide))
		case *float64:
			add(fmt.Sprintf("%x", *p), fmt.Sprint(*p))
		case *string:
			add(strings.TrimPrefix(strings.Trim(*p, `"`), "c"))
		default:
			if v.CanInt() {
				add(fmt.Sprint(v.Int()))
			} else if v.CanUint() {
				add(fmt.Sprint(v.Uint()))
			}
			return true
		}
		return false
	})
	return list
}

// skipsMarshaler reports whether encoding/json skips a marshaler in an interface in v. The part
// then has another form, even if it has no number to lose.
func skipsMarshaler(v reflect.Value) (found bool) {
	parts(reflect.ValueOf(v.Interface()), v.Kind() == reflect.Interface, func(v reflect.Value, loose bool) bool {
		switch addressable(v).Addr().Interface().(type) {
		case *big.Int, *big.Rat, *big.Float, *hidden, sample:
			found = found || loose && !v.CanAddr()
		}
		return true
	})
	return found
}

// The list of fields is that of encoding/json.
func TestFields(t *testing.T) {
	type twice struct{ Outer }
	type again struct{ Outer }
	for _, v := range []any{embedding{Outer: &Outer{inner: inner{B: 1}}}, struct {
		twice
		again
		code
		Gone int `json:"-"`
		Odd  int `json:"a→b"`
	}{twice: twice{Outer{inner: inner{B: 1}}}}} {
		var written map[string]any
		b, _ := json.Marshal(v)
		if err := json.Unmarshal(b, &written); err != nil {
			t.Fatal(err)
		}
		got := slices.Sorted(maps.Keys(shapeOf(reflect.TypeOf(v)).byName))
		if want := slices.Sorted(maps.Keys(written)); !slices.Equal(got, want) {
			t.Errorf("%T: %q, want %q", v, got, want)
		}
	}
}
