//go:build long

package jsonvalue

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
)

// writesAlike fails unless Marshal has the bytes of encoding/json, or both refuse the value.
func writesAlike(t *testing.T, v any) {
	t.Helper()
	got, err := For(reflect.TypeOf(v)).Marshal(v, math.MaxInt)
	if want, wantErr := json.Marshal(v); (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) {
		t.Fatalf("a %T is written as\n%q, %v, but encoding/json gives\n%q, %v", v, got, err, want, wantErr)
	}
}

// plainMedley has a field of each kind that needs no stand-in.
type plainMedley struct {
	Text   string
	Texts  []string        `json:"<a&b>"`
	Raw    json.RawMessage `json:"é,omitempty"`
	Null   json.RawMessage
	Double float64
	Single float32 `json:",omitempty"`
	When   time.Time
	Since  time.Time `json:",omitzero"`
	Bytes  []byte
	Map    map[string]uint8
	Array  [1]bool
	Number json.Number
	Next   *plainMedley
	Quoted struct {
		N int `json:",string"`
	}
	Promoted
}

func TestEdgeCasesAreWrittenAsByEncodingJSON(t *testing.T) {
	values := []plainMedley{{Texts: []string{}, Bytes: []byte{1}, Map: map[string]uint8{"b": 1, "a": 2}, Number: "1.0", Next: &plainMedley{}}}
	for c := range 256 {
		for _, at := range []int{0, 3, 7, 8, 15, 17} {
			text := strings.Repeat("x", at) + string([]byte{byte(c)})
			values = append(values, plainMedley{Text: text, Texts: []string{text + "twelve bytes"}}, plainMedley{Raw: []byte(`"` + text + `"`)})
		}
	}
	for _, raw := range append(pieces, ` 1`, `1 `, `"\""`, "\"\u2028\"", `[1, 2]`, `{"a": "<"}`, `nullx`) {
		values = append(values, plainMedley{Raw: []byte(raw)})
	}
	for _, f := range []float64{math.Copysign(0, -1), 1e-7, 1e-6, 1.1e-5, 0.1, -1795465536.685, 9e19, 1e21, math.NaN(), math.Inf(1)} {
		values = append(values, plainMedley{Double: f}, plainMedley{Single: float32(f)})
	}
	for _, when := range []time.Time{time.Now(), time.Unix(1<<40, 0), time.Unix(1, 5).In(time.FixedZone("", 19800)), time.Unix(1, 0).In(time.FixedZone("", 25*3600))} {
		values = append(values, plainMedley{When: when, Since: when})
	}
	for _, v := range values {
		writesAlike(t, v)
	}
}

func decodedShopSessions(tb testing.TB) (sessions []*shopSession) {
	for _, text := range shopSessions(tb) {
		s := new(shopSession)
		if err := json.Unmarshal(text, s); err != nil {
			tb.Fatal(err)
		}
		sessions = append(sessions, s)
	}
	return sessions
}

func TestSessionsAreWrittenAsByEncodingJSON(t *testing.T) {
	for _, s := range decodedShopSessions(t) {
		writesAlike(t, s)
	}
}

func BenchmarkWriteSession(b *testing.B) {
	typ := For(reflect.TypeFor[*shopSession]())
	sessions := decodedShopSessions(b)
	for name, write := range map[string]func(any) ([]byte, error){
		"encoding/json": json.Marshal,
		"jsonvalue":     func(v any) ([]byte, error) { return typ.Marshal(v, math.MaxInt) },
	} {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				if _, err := write(sessions[i%len(sessions)]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkWeighSession(b *testing.B) {
	sessions, typ := decodedShopSessions(b), For(reflect.TypeFor[*shopSession]())
	for i := 0; b.Loop(); i++ {
		typ.Size(&sessions[i%len(sessions)], 0)
	}
}
