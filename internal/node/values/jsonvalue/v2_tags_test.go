//go:build long && goexperiment.jsonv2

package jsonvalue

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"
)

// open keeps the members of its object that no field has.
type open[Rest any] struct {
	Role string `json:",omitempty"`
	Rest Rest   `json:",embed"`
}

type embeds[Part any] struct {
	ID   int
	Part Part `json:",embed"`
}

// declining leaves its values to encoding/json.
type declining[T any] struct{ V T }

func (declining[T]) MarshalJSONTo(*jsontext.Encoder) error { return errors.ErrUnsupported }

func (*declining[T]) UnmarshalJSONFrom(*jsontext.Decoder) error { return errors.ErrUnsupported }

type private struct {
	Name  string
	cents int
}

// delegating has an unmarshaler that leaves the work to encoding/json.
type delegating struct{ M map[any]bool }

func (d *delegating) UnmarshalJSON(b []byte) error {
	type plain delegating
	return json.Unmarshal(b, (*plain)(d))
}

// zeroable has a method that encoding/json cannot call through an unexported field.
type zeroable struct{ N int }

func (z zeroable) IsZero() bool { return z.N == 0 }

// labels has a marshaler, which encoding/json skips if the map is embedded.
type labels map[string]any

func (labels) MarshalJSON() ([]byte, error) { return []byte(`"skipped"`), nil }

// tagged returns a struct with one field. It may have a tag that go vet would not let pass.
func tagged(options string, value any) trip {
	t := reflect.StructOf([]reflect.StructField{
		{Name: "F", Type: reflect.TypeOf(value), Tag: reflect.StructTag(`json:",` + options + `"`)},
		{Name: "Sum", Type: reflect.TypeFor[big.Int]()}, // needs a stand-in
	})
	v := reflect.New(t).Elem()
	v.Field(0).Set(reflect.ValueOf(value))
	v.Field(1).Set(reflect.ValueOf(*big.NewInt(5)))
	return trip{t, v.Interface()}
}

func TestOptionsOfV2ComeBack(t *testing.T) {
	type pointer *int
	type strict struct {
		Role string         `json:",case:strict"`
		Rest jsontext.Value `json:",embed"`
	}
	const exact = int64(1152921504606847000)
	for _, p := range []trip{
		of(map[any]int{"1": 1, "a": 2}),
		of(map[float64]int{0.1: 1, 1e300: 2}),
		of(open[jsontext.Value]{"viewer", jsontext.Value(`{"":1,"team":[2]}`)}),
		of(open[map[string]any]{"viewer", map[string]any{"id": exact}}),
		of(open[*labels]{"viewer", &labels{"id": exact}}),
		of(open[map[string]big.Int]{"viewer", map[string]big.Int{"sum": *big.NewInt(5)}}),
		of(strict{"viewer", jsontext.Value(`{"role":"admin"}`)}),
		of(embeds[struct{ Sum big.Int }]{1, struct{ Sum big.Int }{*big.NewInt(5)}}),
		of(declining[big.Int]{*big.NewInt(5)}),
		tagged("embed", jsontext.Value(`{"F":1}`)),
		tagged("embed,omitzero", struct{ N int }{1}),
		tagged("embed", []int{1}),
		tagged("inline", map[string]int{"Sum": 1}),
		tagged("unknown", map[string]int{"Sum": 1}),
		tagged("string ", 1),
		tagged("string", streamed{1}),
		tagged("string", pointer(new(1))),
	} {
		if got, err := p.back(); err != nil || !reflect.DeepEqual(got, p.value) {
			t.Errorf("%v: got %v, %v, want %v", p.t, got, err, p.value)
		}
	}
}

func TestOptionsOfV2AreRefused(t *testing.T) {
	type inner = open[map[string]int]
	const repeats = "field Rest repeats the name of the field Role"
	for _, c := range []struct {
		trip
		want string
	}{
		{of(map[any]bool{int64(1001): true}), "key of type interface {} that would come back as another"},
		{of(map[*string]bool{new("secret"): true}), "key of type *string that would come back as another"},
		{of(delegating{map[any]bool{1001: true}}), "field M has a key"},
		{of[any](map[any]bool{1001: true, "1001": false}), "would become one"},
		{of(open[jsontext.Value]{"viewer", jsontext.Value(`{"Role":"secret"}`)}), repeats},
		{of(open[*jsontext.Value]{"", new(jsontext.Value(`{"a":1, "r\u006fle":"secret"}`))}), repeats},
		{of(open[map[string]string]{"viewer", map[string]string{"ROLE": "secret"}}), repeats},
		{of[any](open[map[string]string]{"viewer", map[string]string{"Role": "secret"}}), repeats},
		{of(open[jsontext.Value]{Rest: jsontext.Value(`["secret"]`)}), "field Rest is no JSON object"},
		{of(struct{ *inner }{&inner{Rest: map[string]int{"secret": 1}}}), "field Rest is behind an embedded pointer"},
		{of[any](embeds[struct{ ID int }]{1, struct{ ID int }{1001}}), "field ID is set, but is hidden"},
		{of(declining[map[any]bool]{map[any]bool{1001: true}}), "field V has a key"},
		{of(declining[string]{"secret\xff"}), "field V has invalid UTF-8"},
		{of(declining[private]{private{cents: 1001}}), "would not bring back V.cents"},
		{tagged("format:unix", time.Unix(1001, 0)), "field F has the option format"},
	} {
		typ := For(c.t)
		typ.Whole = true
		_, err := typ.Marshal(c.value, math.MaxInt)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "1001") {
			t.Errorf("%v: error %v, want %q and no value", c.t, err, c.want)
		}
	}
}

func TestLostFieldOfV2(t *testing.T) {
	type A struct {
		Rest jsontext.Value `json:",embed"`
	}
	type B A
	type recursive struct {
		ID   int
		Next *recursive `json:",embed"`
	}
	type uncallable struct {
		zeroable `json:"z,omitzero"`
	}
	type twice struct {
		A
		B
	}
	for typ, want := range map[reflect.Type]string{
		reflect.TypeFor[open[jsontext.Value]]():             "",
		reflect.TypeFor[open[map[string]int]]():             "Rest (embed)",
		reflect.TypeFor[[]open[*labels]]():                  "Rest (embed)",
		reflect.TypeFor[open[map[int]int]]():                "",
		reflect.TypeFor[twice]():                            "Rest (embed)",
		reflect.TypeFor[embeds[struct{ Name string }]]():    "",
		reflect.TypeFor[embeds[*struct{ ID, Other int }]](): "Part.ID",
		reflect.TypeFor[embeds[private]]():                  "Part.cents",
		reflect.TypeFor[embeds[time.Time]]():                "Part",
		reflect.TypeFor[recursive]():                        "Next",
		reflect.TypeFor[uncallable]():                       "N, zeroable",
	} {
		if got := For(typ).LostField(); got != want {
			t.Errorf("%v: got %q, want %q", typ, got, want)
		}
	}
}

// A member that an embedded value keeps is no sign of a renamed field.
func TestFitOfAnOpenStruct(t *testing.T) {
	typ := For(reflect.TypeFor[embeds[open[jsontext.Value]]]())
	for text, want := range map[string]Fit{`{"ID":1,"new":2}`: {}, `{"new":2}`: {Incomplete: true}} {
		if got, err := typ.Read([]byte(text), reflect.New(typ.root.t).Interface()); got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", text, got, err, want)
		}
	}
}
