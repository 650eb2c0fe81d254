//go:build goexperiment.jsonv2

package allfields

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"math"
	"slices"
	"testing"
)

// Each of these has one method, so that a test can combine them.
type (
	writesStream  struct{ text string }
	readsStream   struct{ writesStream }
	readsJSON     struct{ writesStream }
	appendsText   struct{ text string }
	readsText     struct{ appendsText }
	appendsBinary struct{ text string }
	readsBinary   struct{ appendsBinary }
	declines      struct{ readsStream }
)

func (v writesStream) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, v.text)
}

func (v *readsStream) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &v.text)
}

func (v *readsJSON) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &v.text) }

func (v appendsText) AppendText(b []byte) ([]byte, error) { return append(b, v.text...), nil }

func (v *readsText) UnmarshalText(b []byte) error {
	v.text = string(b)
	return nil
}

func (v appendsBinary) AppendBinary(b []byte) ([]byte, error) { return append(b, v.text...), nil }

func (v *readsBinary) UnmarshalBinary(b []byte) error {
	v.text = string(b)
	return nil
}

func (declines) MarshalJSONTo(*jsontext.Encoder) error { return errors.ErrUnsupported }

func TestNewerMarshalers(t *testing.T) {
	for _, v := range []any{
		readsStream{writesStream{"a"}},
		readsJSON{writesStream{"a"}},
		readsText{appendsText{"\xff"}},
		readsBinary{appendsBinary{"\xff"}},
	} {
		expectRead(t, v, v, "")
	}
	for _, lossy := range []any{
		&writesStream{"a"},
		&appendsText{"a"},
		&readsStream{writesStream{"\xff"}},
		&declines{readsStream{writesStream{"a"}}},
	} {
		if _, err := New().Append(nil, lossy, math.MaxInt); err == nil {
			t.Errorf("%#v was stored", lossy)
		}
	}
}

// v0.15.0 could store only the zero value of these types. It writes and reads that as a struct without fields.
func TestZeroWithNewerMarshalerKeepsItsForm(t *testing.T) {
	const stored = header + "\x80"
	for _, zero := range []any{readsStream{}, readsJSON{}, readsText{}, readsBinary{}} {
		if got := encode(t, zero); string(got) != stored {
			t.Errorf("a zero %T is written as %q", zero, got)
		}
		if got, missing, err := decodeAs([]byte(stored), zero); got != zero || missing != "" || err != nil {
			t.Errorf("got %#v, %q, %v, want %#v", got, missing, err, zero)
		}
		if got, _, err := decodeAs(encode(t, base{ID: "1"}), zero); err == nil {
			t.Errorf("a struct with fields came back as %#v", got)
		}
	}
}

// appendedRole and streamedRole have the constants of nextRole.
type (
	appendedRole int
	streamedRole int
)

func (r appendedRole) AppendText(b []byte) ([]byte, error) { return append(b, nextRoles[r]...), nil }

func (r *appendedRole) UnmarshalText(b []byte) error {
	*r = appendedRole(slices.Index(nextRoles, string(b)))
	return nil
}

func (r streamedRole) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.String(nextRoles[r]))
}

func (r *streamedRole) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	name, err := d.ReadToken()
	*r = streamedRole(slices.Index(nextRoles, name.String()))
	return err
}

// quotedRole has the constants of role, and the older methods of JSON.
type quotedRole int

func (r quotedRole) MarshalJSON() ([]byte, error) { return json.Marshal(roles[r]) }

func (r *quotedRole) UnmarshalJSON(b []byte) error {
	var name string
	err := json.Unmarshal(b, &name)
	*r = quotedRole(slices.Index(roles, name))
	return err
}

func TestEnumWithNewerMarshalerIsReadByItsName(t *testing.T) {
	for _, pair := range [][2]any{{viewer, appendedRole(3)}, {quotedRole(viewer), streamedRole(3)}} {
		expectRead(t, pair[0], pair[1], "")
		expectRead(t, pair[1], pair[0], "")
	}
	expectRead(t, 3, streamedRole(3), "") // as v0.15.0 has stored it, without a name
}
