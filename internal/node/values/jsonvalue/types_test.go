//go:build long

package jsonvalue

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// hidden has its number in an unexported field, and methods with pointer receivers.
type hidden struct{ n int64 }

func (h *hidden) MarshalJSON() ([]byte, error) { return json.Marshal([]int64{h.n}) }

func (h *hidden) UnmarshalJSON(b []byte) error {
	var list [1]int64
	err := json.Unmarshal(b, &list)
	h.n = list[0]
	return err
}

// code is a number that is written as text, by methods with pointer receivers.
type code int

func (c *code) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "c%d", *c), nil }

func (c *code) UnmarshalText(b []byte) error {
	_, err := fmt.Sscanf(string(b), "c%d", (*int)(c))
	return err
}

// shown has a pointer marshaler and no unmarshaler.
type shown struct{ N int }

func (s *shown) MarshalJSON() ([]byte, error) { return json.Marshal(strconv.Itoa(s.N)) }

// lopsided has an unmarshaler that does not read what its pointer marshaler writes.
type lopsided struct{ N int }

func (*lopsided) MarshalJSON() ([]byte, error) { return []byte(`"shown"`), nil }

func (l *lopsided) UnmarshalJSON(b []byte) error {
	type plain lopsided
	return json.Unmarshal(b, (*plain)(l))
}

// color has a marshaler and no unmarshaler.
type color int

func (color) MarshalText() ([]byte, error) { return []byte("secret"), nil }

// euros is written as another number than it is.
type euros int

func (e euros) MarshalJSON() ([]byte, error) { return json.Marshal(int(e) / 100) }

// failing cannot be written, and says too much.
type failing struct{}

func (failing) MarshalJSON() ([]byte, error) { return nil, errors.New("secret") }

// chooser has an unmarshaler that knows the type in its interface.
type chooser struct{ S fmt.Stringer }

func (c *chooser) UnmarshalJSON(b []byte) error {
	var v struct{ S *big.Int }
	err := json.Unmarshal(b, &v)
	c.S = v.S
	return err
}

// aliased has an unmarshaler that leaves the work to encoding/json.
type aliased struct {
	Cents big.Int
	Any   any
}

func (a *aliased) UnmarshalJSON(b []byte) error {
	type plain aliased
	return json.Unmarshal(b, (*plain)(a))
}

// upper is a key with an unmarshaler that refuses some texts.
type upper string

func (u *upper) UnmarshalText(b []byte) error {
	if *u = upper(b); strings.ToUpper(string(b)) != string(b) {
		return errors.New("secret")
	}
	return nil
}

// cents lacks the methods of big.Int.
type cents big.Int

type tree struct {
	Sum  big.Int
	Any  any `json:",omitempty"`
	Kids []tree
	Next *tree
}

type chain struct{ Next *chain }

type inner struct {
	A int
	B code `json:"b,omitempty"`
}

// Outer and Other are embedded. Their fields hide each other in several ways.
type Outer struct {
	inner
	C, D any
	E    hidden
}

type Other struct {
	C uint64
	X big.Rat `json:"D"`
	Y string  `json:"a<b"`
}

type embedding struct {
	*Outer
	Other
	E     float32
	inner `json:"in"`
}

// account has a pointer marshaler that leaves a field out, as one for a public API does.
type account struct {
	Name, Password string
	Cents          big.Int
}

func (a *account) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{"name": a.Name, "cents": &a.Cents})
}

func (a *account) UnmarshalJSON(b []byte) error {
	type plain account
	return json.Unmarshal(b, (*plain)(a))
}

// price has a pointer marshaler that leaves one field out, and is needed for another.
type price struct {
	Note  string
	cents int
}

func (p *price) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]int{"Cents": p.cents}) }

func (p *price) UnmarshalJSON(b []byte) error {
	return json.Unmarshal(b, &struct {
		Note  *string
		Cents *int
	}{&p.Note, &p.cents})
}
