//go:build long

package jsonvalue

import (
	"math"
	"net/netip"
	"reflect"
	"sync"
	"testing"
	"time"
)

// A program may hide a field that it never sets, so only a value can be refused.
func TestHiddenFieldMustBeZero(t *testing.T) {
	type Model struct{ ID int }
	type Audit Model
	type shadows struct {
		*Model
		ID string
	}
	type ties struct {
		Model
		Audit
	}
	for v, isWhole := range map[any]bool{
		shadows{nil, "a"}: true, shadows{&Model{}, "a"}: true, ties{}: true,
		shadows{&Model{1}, "a"}: false, ties{Audit: Audit{1}}: false,
	} {
		typ := For(reflect.TypeOf(v))
		typ.Whole = true
		if _, err := typ.Marshal(v, math.MaxInt); isWhole != (err == nil) {
			t.Errorf("%+v: %v", v, err)
		}
	}
}

func TestLostField(t *testing.T) {
	type Login struct {
		Password string `json:"-"`
	}
	type Model struct{ ID int }
	type hidesModel struct {
		Model `json:"-"`
	}
	type whole struct {
		Model  `json:"model"`
		OnSave func() `json:"-"`
		At     time.Time
		Next   *whole
	}
	type several struct {
		Body, Cost string `json:"-"`
		Author     Login
	}
	type many struct {
		A, B, C, D, E, F, G, H, I, J int `json:"-"`
	}
	for typ, want := range map[reflect.Type]string{
		reflect.TypeFor[*Login]():                          "Password",
		reflect.TypeFor[struct{ *Login }]():                "Password",
		reflect.TypeFor[struct{ Users map[int][]Login }](): "Users.Password",
		reflect.TypeFor[hidesModel]():                      "ID",
		reflect.TypeFor[struct{ Model }]():                 "",
		reflect.TypeFor[several]():                         "Body, Cost, Author.Password",
		reflect.TypeFor[many]():                            "A, B, C, D, E, F, G, H and 2 more",
		reflect.TypeFor[whole]():                           "",
		reflect.TypeFor[any]():                             "",
	} {
		if got := For(typ).LostField(); got != want {
			t.Errorf("%v: got %q, want %q", typ, got, want)
		}
	}
}

// A struct that inherits a marshaler is written as the embedded value alone.
func TestFieldBesideEmbeddedMarshaler(t *testing.T) {
	type Day struct{ time.Time }
	type Shift struct {
		time.Time
		Shop string
	}
	type Model struct{ ID int }
	type hasDay struct{ Day }
	type hasShift struct{ Shift }
	type hasModel struct {
		time.Time
		Model
	}
	type hasAddr struct {
		time.Time
		netip.Addr
	}
	type hasLock struct {
		Day
		sync.RWMutex
	}
	for typ, want := range map[reflect.Type]string{
		reflect.TypeFor[Day]():      "",
		reflect.TypeFor[hasDay]():   "",
		reflect.TypeFor[hasLock]():  "",
		reflect.TypeFor[Shift]():    "Shop",
		reflect.TypeFor[hasShift](): "Shop",
		reflect.TypeFor[hasModel](): "Model",
		reflect.TypeFor[hasAddr]():  "Addr",
	} {
		if got := For(typ).LostField(); got != want {
			t.Errorf("%v: got %q, want %q", typ, got, want)
		}
	}
}
