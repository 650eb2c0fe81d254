//go:build long

package jsonvalue

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestMismatch(t *testing.T) {
	type price struct {
		Name  string
		Cents int `json:"price<"`
		Note  int `json:",omitempty"`
		Zero  int `json:",omitzero"`
	}
	type order struct {
		Lines map[string][]*price
		Any   any
	}
	type dated struct {
		At time.Time `json:",omitempty"` // a struct is never empty
	}
	for _, c := range []struct {
		into       any
		text, want string
	}{
		{price{}, `{"Name":"a","Price":1}`, "Cents"},
		{price{}, ` { "Old" : { "price<" : [ "}\\" , "\"" ] } , "Name" : "a" } `, "Cents"},
		{price{}, `{"Name":"a"}`, ""},                           // a field was added
		{price{}, `{"Name":"a","price\u003c":1,"Old":[1]}`, ""}, // a field was removed
		{price{}, `{"NAME":"a"}`, ""},
		{price{}, `{"name":"a","PRICE\u003c":1,"Old":1}`, ""},
		{price{}, `null`, ""},
		{price{}, `{"Old":` + strings.Repeat("[", 300) + strings.Repeat("]", 300) + `,"Name":"a"}`, "Cents"}, // too deep for the quick decoder
		{order{}, `{"Lines":{"secret":[null,{"Name":"a","price<":1},{"Title":"a","price<":1}]},"Any":1}`, "Lines[][].Name"},
		{order{}, `{"Lines":{"secret":[{"Name":"a"},{"Name":"a","price<":1,"Old":1}]},"Any":{"Old":1}}`, ""}, // in different objects
		{[1]price{}, `[{"Old":1}]`, "[].Name"},
		{dated{}, `{"Old":1}`, "At"},
		{struct{ inner }{}, `{"Old":1}`, "A"},
		{struct{ *Other }{}, `{"Old":1}`, ""},
		{chain{}, `{"Next":{"Next":{"Old":1}}}`, "Next.Next.Next"},
		{lopsided{}, `{"Old":1}`, ""},
		{[]lopsided{}, `[{"Old":1}]`, ""},
		{shown{}, `{"Old":1}`, "N"}, // its marshaler does not run here
		{&shown{}, `{"Old":1}`, ""},
	} {
		typ := reflect.TypeOf(c.into)
		if err := For(typ).Unmarshal([]byte(c.text), reflect.New(typ).Interface()); err != nil {
			t.Fatal(err)
		}
		if got := For(typ).fit([]byte(c.text)).Renamed; got != c.want {
			t.Errorf("%s as %v: %q, want %q", c.text, typ, got, c.want)
		}
	}
}

func TestIncomplete(t *testing.T) {
	type line struct {
		N    int
		Note string `json:",omitempty"`
	}
	type order struct {
		Quick    []*line
		Standard map[int]line
	}
	for text, want := range map[string]bool{
		`{"Quick":[null,{"n":0}],"Standard":null}`:               false,
		`{"Quick":[{"N":0,"Note":"a","Old":1}],"Standard":null}`: false,
		`{"Quick":[{"N":0,"Old":1}],"Standard":null}`:            true,
		`{"Quick":null,"Standard":{"1":{"N":0,"Old":1}}}`:        true,
		`{"Quick":null}`:                               true,
		`{"Quick":[{"N":1},{}],"Standard":null}`:       true,
		`{"Quick":null,"Standard":{"1":{"Note":"a"}}}`: true,
	} {
		if fit, err := For(reflect.TypeFor[order]()).Read([]byte(text), new(order)); err != nil || fit != (Fit{Incomplete: want}) {
			t.Errorf("%s: %+v, %v", text, fit, err)
		}
	}
}

// Up to v0.13.0, a loader has appended eight bytes of white space to a struct.
func TestValueWithTrailerStaysReadable(t *testing.T) {
	type row struct{ N int }
	var got row
	fit, err := For(reflect.TypeFor[row]()).Read([]byte(`{"N":1}`+"\t\r \n\n \r\t"), &got)
	if got.N != 1 || fit != (Fit{}) || err != nil {
		t.Errorf("got %v, %+v, %v", got, fit, err)
	}
}

// Any bytes may be in a cache. Unmarshal accepts all that encoding/json accepts, and no invalid JSON.
func FuzzRead(f *testing.F) {
	for _, text := range []string{
		`{"Any":[9007199254740993,"\\"],"Kids":[{"Old":{}}]}`, `{"Any":9007199254740993} x`, `{"Any":"`, `"\"`, `-`, `{"Next":{`, ``,
	} {
		f.Add([]byte(text))
	}
	typ := For(reflect.TypeFor[tree]())
	f.Fuzz(func(t *testing.T, b []byte) {
		err := typ.Unmarshal(b, new(tree))
		if err == nil {
			typ.fit(b)
		}
		if err == nil && !json.Valid(b) || err != nil && json.Unmarshal(b, new(tree)) == nil {
			t.Errorf("%q: error %v", b, err)
		}
	})
}

// Unmarshal is Read without the Fit.
func (t *Type) Unmarshal(b []byte, p any) error {
	_, err := t.decode(b, p)
	return err
}
