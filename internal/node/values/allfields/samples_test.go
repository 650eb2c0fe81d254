package allfields

import (
	"database/sql"
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"
)

type (
	date  time.Time
	level uint8
	base  struct{ ID, Name string }
	link  struct{ Next *link }

	// stamped has the marshalers of its time.
	stamped struct {
		time.Time
		By string
	}
	user struct {
		base
		Name     string `json:"name,omitempty"`
		Password string `json:"-" codec:"-"`
		loaded   bool
	}
	masked        struct{ text string }
	column[T any] struct{ data T }
	field[T any]  struct{ F T }
)

func (masked) MarshalText() ([]byte, error) { return []byte("***"), nil }

func (m *masked) UnmarshalText(b []byte) error {
	m.text = string(b)
	return nil
}

func (c column[T]) MarshalJSON() ([]byte, error)  { return json.Marshal(c.data) }
func (c *column[T]) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &c.data) }

func pointerTo[T any](v T) *T { return &v }

func encode(t testing.TB, v any) []byte {
	t.Helper()
	b, err := New().Append(nil, pointerToCopy(reflect.ValueOf(v)).Interface(), math.MaxInt)
	if err != nil {
		t.Fatalf("%T: %v", v, err)
	}
	return b
}

func decodeAs(b []byte, like any) (v any, missing string, err error) {
	back := reflect.New(reflect.TypeOf(like))
	missing, _, err = New().Read(b, back.Interface())
	return back.Elem().Interface(), missing, err
}

var noon = time.Date(2024, 2, 29, 12, 0, 0, 1, time.UTC)

func samples() []any {
	return []any{
		user{base: base{"1", "inner"}, Name: "\xff", Password: "secret"},
		(*user)(nil),
		stamped{noon, "ada"},
		noon.Local(), date(noon), &time.Time{},
		sql.Null[date]{V: date(noon), Valid: true},
		[][]byte{nil, {}, {0}},
		[][]int{nil, {}},
		[]map[int]bool{nil, {}},
		field[[]byte]{},
		field[[]byte]{[]byte{}},
		pointerTo([]int(nil)), pointerTo((*int)(nil)),
		[]level{1},
		viewer,
		[]role{admin, 200},
		map[role]field[*role]{admin: {pointerTo(viewer)}},
		[0]byte{},
		map[[2]level]base{{1, 2}: {}},
		heldTypes,
		map[any]any{1: nil, "a": noon},
		[]float32{0.1, float32(math.Inf(1))},
		uint64(math.MaxUint64), int64(math.MinInt64),
		big.NewInt(-5), big.NewRat(1, 3), netip.MustParsePrefix("10.0.0.0/8"),
		column[base]{base{ID: "1"}},
		struct{}{},
	}
}
