package allfields

import (
	"encoding/json"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"
)

// nextRole is role after a release has inserted a constant. It reads an unknown name as the first one.
type nextRole uint8

var nextRoles = []string{"guest", "owner", "admin", "viewer"}

func (r *nextRole) MarshalText() ([]byte, error) { return []byte(nextRoles[*r]), nil }

func (r *nextRole) UnmarshalText(b []byte) error {
	*r = nextRole(max(0, slices.Index(nextRoles, string(b))))
	return nil
}

// printedRole has the constants of nextRole, and no unmarshaler.
type printedRole int

func (r printedRole) MarshalText() ([]byte, error) { return []byte(nextRoles[r]), nil }

// shifted has only JSON methods. Its constants are moved by the length of A.
type shifted[A [0]int | [1]int] int

func (s shifted[A]) MarshalJSON() ([]byte, error) { return json.Marshal(int(s) - len(*new(A))) }

func (s *shifted[A]) UnmarshalJSON(b []byte) error {
	n, err := strconv.Atoi(string(b))
	*s = shifted[A](n + len(*new(A)))
	return err
}

func expectRead(t *testing.T, stored, want any, wantMissing string) {
	t.Helper()
	got, missing, err := decodeAs(encode(t, stored), want)
	if err != nil || missing != wantMissing || !reflect.DeepEqual(got, want) {
		t.Errorf("%#v came back as %#v, %q, %v, want %#v, %q", stored, got, missing, err, want, wantMissing)
	}
}

func TestReleasesReadEachOther(t *testing.T) {
	for _, pair := range [][2]any{
		{viewer, nextRole(3)},
		{[]role{viewer, admin}, []nextRole{3, 2}},
		{[1]role{viewer}, [1]nextRole{3}},
		{map[role]*role{viewer: pointerTo(admin)}, map[nextRole]nextRole{3: 2}},
		{struct{ Acl, B role }{viewer, admin}, struct{ B, ACL nextRole }{2, 3}},
		{shifted[[0]int](5), shifted[[1]int](6)},
		{guest, printedRole(0)},
		{viewer, 2},
		{field[string]{"a"}, field[*string]{pointerTo("a")}},
		{[]time.Time{noon}, []*time.Time{&noon}},
		{base{ID: "1"}, &base{ID: "1"}},
	} {
		expectRead(t, pair[0], pair[1], "")
		expectRead(t, pair[1], pair[0], "")
	}
}

func TestUnknownConstantIsRefused(t *testing.T) {
	for _, pair := range [][2]any{{nextRole(1), guest}, {viewer, printedRole(0)}, {shifted[[0]int](1), nextRole(0)}} {
		if got, _, err := decodeAs(encode(t, pair[0]), pair[1]); err == nil {
			t.Errorf("%#v came back as %#v", pair[0], got)
		}
	}
}

func TestZeroMayHaveBeenNull(t *testing.T) {
	expectRead(t, field[string]{}, field[*string]{pointerTo("")}, "F")
	expectRead(t, field[*string]{}, field[string]{}, "")
	expectRead(t, field[*string]{pointerTo("")}, field[string]{}, "")
}

func TestExactNameWins(t *testing.T) {
	type both struct{ Ab, AB role }
	expectRead(t, both{admin, viewer}, struct{ AB nextRole }{3}, "")
	expectRead(t, struct{ AB role }{viewer}, both{AB: viewer}, "Ab")
	expectRead(t, struct{ ABc, AbC int }{1, 2}, struct{ ABC int }{}, "ABC")
}

// sameID has an Equal that overlooks what JSON loses.
type sameID struct {
	ID       int
	Password string `json:"-"`
}

func (a sameID) Equal(b sameID) bool { return a.ID == b.ID }

func TestJSONColumnMayChangeItsForm(t *testing.T) {
	type document struct {
		At   map[string][]*time.Time
		Rate *big.Rat
		Raw  json.RawMessage
		Tags []string `json:",omitempty"`
	}
	var scanned column[document]
	const text = `{"At": {"a": ["2024-02-29T12:00:00+00:00"]}, "Rate": "1.50", "Raw": {"<": 1.50}, "Tags": []}`
	if err := json.Unmarshal([]byte(text), &scanned); err != nil {
		t.Fatal(err)
	}
	back, _, err := decodeAs(encode(t, scanned), scanned)
	got, _ := json.Marshal(back)
	want, _ := json.Marshal(scanned)
	if err != nil || string(got) != string(want) {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
	for _, lossy := range []any{
		&column[[]sameID]{[]sameID{{1, "secret"}}},
		&column[map[string]any]{map[string]any{"a": noon}},
		&column[*masked]{&masked{"secret"}},
	} {
		if _, err := New().Append(nil, lossy, math.MaxInt); err == nil {
			t.Errorf("%T was stored", lossy)
		}
	}
}
