package jsonvalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
)

// writesAlike returns an error unless the quick encoder gives up, or has the bytes of encoding/json.
func writesAlike(typ *Type, v any) (done bool, _ error) {
	got := typ.encodeQuickly(v)
	if got == nil {
		return false, nil
	}
	if want, err := json.Marshal(v); err != nil || !bytes.Equal(got, want) {
		return true, fmt.Errorf("a %T is written as\n%q, but encoding/json gives\n%q, %v", v, got, want, err)
	}
	return true, nil
}

func TestQuickWritesAsEncodingJSON(t *testing.T) {
	written := uint64(0)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		m := &maker{Rand: rand.New(rand.NewPCG(seed, 1))}
		typ := For(m.typ(m.IntN(4)))
		for range 3 {
			done, err := writesAlike(typ, m.value(typ.root.t, 5).Interface())
			if err != nil {
				t.Fatalf("-seed %d -seeds 1: %v", seed, err)
			}
			if done {
				written++
			}
		}
	}
	if written < *seeds/4 {
		t.Errorf("the quick encoder has written only %d values", written)
	}
}

// plainMedley has a field of each kind that the quick encoder writes or hands over.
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

func TestQuickWritesEdgeCases(t *testing.T) {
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
	typ := For(reflect.TypeFor[plainMedley]())
	for _, v := range values {
		done, err := writesAlike(typ, v)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := json.Marshal(v); !done && err == nil {
			t.Errorf("the quick encoder gives up on %+v", v)
		}
	}
	cycle := plainMedley{}
	cycle.Next = &cycle
	if typ.encodeQuickly(cycle) != nil {
		t.Error("a cycle is written")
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

func TestQuickWritesUsualValues(t *testing.T) {
	for _, s := range decodedShopSessions(t) {
		if done, err := writesAlike(For(reflect.TypeOf(s)), s); !done || err != nil {
			t.Errorf("written: %v, %v", done, err)
		}
	}
}

func BenchmarkWriteSession(b *testing.B) {
	sessions := decodedShopSessions(b)
	for name, write := range map[string]func(any) ([]byte, error){
		"encoding/json": json.Marshal,
		"jsonvalue":     For(reflect.TypeFor[*shopSession]()).Marshal,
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
