//go:build long

package jsonvalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

type shopSession struct {
	CacheExpiry            float64         `json:"cacheExpiry"`
	ID                     json.RawMessage `json:"id"`
	Token                  string          `json:"token"`
	Expires                time.Time       `json:"expires"`
	ActiveOrderID          json.RawMessage `json:"activeOrderId"`
	ActiveChannelID        json.RawMessage `json:"activeChannelId"`
	AuthenticationStrategy string          `json:"authenticationStrategy"`
	User                   *struct {
		ID                 json.RawMessage `json:"id"`
		Identifier         string          `json:"identifier"`
		Verified           bool            `json:"verified"`
		ChannelPermissions []struct {
			ID          json.RawMessage `json:"id"`
			Token       string          `json:"token"`
			Code        string          `json:"code"`
			Permissions []string        `json:"permissions"`
		} `json:"channelPermissions"`
	} `json:"user"`
}

// medley has a field of each kind that the quick decoder reads or hands over. The names are short, so that
// a fuzzer finds them.
type medley struct {
	A  int8
	B  bool
	C  []string
	D  map[string]*medley
	E  *medley
	F  float32
	G  []medley
	H  any
	I  [2]struct{ X, Y int }
	J  json.RawMessage
	K  string // also the Kelvin sign
	L  []byte
	M  map[int]string
	N  json.Number
	O  **big.Int
	P  netip.Addr
	Q  struct{ *Promoted }
	R  *json.RawMessage
	S  []time.Duration
	T  time.Time
	U  uint16
	V  map[string][]float64
	Lo string `json:"aa"`
	Up string `json:"AA"`
	Promoted
}

type Promoted struct{ Z, A int }

type (
	namedPointer *time.Time
	odd          struct {
		A namedPointer
		B struct{ json.RawMessage }
	}
)

// agrees returns an error unless the quick decoder gives up, or has the results of encoding/json and Mismatch.
func (t *Type) agrees(b []byte) (done bool, _ error) {
	got, want := reflect.New(t.root.t), reflect.New(t.root.t)
	done, unchecked := t.decodeQuickly(b, got.Elem())
	if done {
		if err := json.Unmarshal(b, want.Interface()); err != nil {
			return done, fmt.Errorf("%q is accepted as a %v, but encoding/json says: %w", b, t.root.t, err)
		}
		if fit := t.fit(b); fit.Incomplete && !unchecked {
			return done, fmt.Errorf("%q lacks a field of a %v, and that is not noticed", b, t.root.t)
		}
	}
	if !reflect.DeepEqual(got.Interface(), want.Interface()) {
		return done, fmt.Errorf("%q gives\n%#v, want\n%#v", b, got.Elem(), want.Elem())
	}
	return done, nil
}

var pieces = strings.Fields(`null true false , : " \ { } [ ] [] {} "" 0 1 - . e E+ 01 -0 1.0 1e2 1e999 300 \u \u0041 \ud800 \n é "f0": "F0":null, "f1":1, "x":[{"y":"\""}],`)

func shopSessions(tb testing.TB) [][]byte {
	b, err := os.ReadFile("../../../../testdata/vendure-sessions.jsonl")
	if err != nil {
		tb.Fatal(err)
	}
	return bytes.Split(bytes.TrimSpace(b), []byte("\n"))
}

const wholeMedley = `{"A":-128,"B":true,"C":["a","é\n",null],"D":{"a":{"A":1},"b":null,"a":{"B":true}},"E":{"C":[],"E":{"C":[ "a" ,"", "b,c" ]}},"F":1.5e3,"G":[{},null],` +
	`"H":{"a":[1]},"I":[{"X":1,"W":2}],"J":[ 1, {} ],"\u212a":"k","L":"AQI=","M":{"1":"a"},"N":1.0,"O":12,"P":"127.0.0.1","Q":{"Z":1},"R":null,` +
	`"S":[1],"T":"2027-11-24T02:20:36.684Z","U":65535,"V":{"":[0.1]},"Aa":"x","AA":"y","z":3}`

func TestQuickReadsUsualValues(t *testing.T) {
	for _, text := range shopSessions(t) {
		if done, err := For(reflect.TypeFor[*shopSession]()).agrees(text); !done || err != nil {
			t.Errorf("%s: decoded: %v, %v", text, done, err)
		}
	}
	if done, err := For(reflect.TypeFor[medley]()).agrees([]byte(wholeMedley)); !done || err != nil {
		t.Errorf("the medley: decoded: %v, %v", done, err)
	}
}

func FuzzQuick(f *testing.F) {
	for _, text := range []string{
		wholeMedley, string(shopSessions(f)[1]), `{"E":{"A":1},"E":{"B":true}}`, `{"C":["a"],"c":[null]}`, `{"U":-0}`, `{"A":1,}`, `{} x`, "{}\x00",
		`{"A":"2027-11-24T02:20:36Z"}`, `{"B":{}}`, `{"B":null}`, `{"x":` + strings.Repeat("[", maxNesting) + strings.Repeat("]", maxNesting) + `}`,
	} {
		f.Add([]byte(text))
	}
	types := []*Type{For(reflect.TypeFor[medley]()), For(reflect.TypeFor[*shopSession]()), For(reflect.TypeFor[odd]()), For(reflect.TypeFor[[]map[string]string]())}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, typ := range types {
			if _, err := typ.agrees(b); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func BenchmarkReadSession(b *testing.B) {
	texts, typ := shopSessions(b), For(reflect.TypeFor[*shopSession]())
	for name, read := range map[string]func([]byte, any) error{
		"encoding/json": json.Unmarshal,
		"jsonvalue":     func(b []byte, p any) error { _, err := typ.Read(b, p); return err },
	} {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				var s *shopSession
				if err := read(texts[i%len(texts)], &s); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// damaged returns text with one small change.
func (m *maker) damaged(text []byte) []byte {
	at := m.IntN(len(text) + 1)
	piece := pick(m, pick(m, pieces...), pick(m, pieces...), "", pick(m, " ", "\n\t\r", "\x00", "\x1f", "\x7f", "\xff", "\v"))
	return slices.Concat(text[:at], []byte(piece), text[min(at+pick(m, 0, 0, 1, m.IntN(8)), len(text)):])
}

// Each seed makes a type. It gets the JSON of one of its values, of another type, and damaged forms of both.
func TestQuickAgreesWithEncodingJSON(t *testing.T) {
	decoded := uint64(0)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		m := &maker{Rand: rand.New(rand.NewPCG(seed, 1)), lossy: true, noPointerKeys: true}
		typ := For(m.typ(m.IntN(4)))
		own, _ := json.Marshal(m.value(typ.root.t, 5).Interface())
		other, _ := json.Marshal(m.value(m.typ(2), 3).Interface())
		texts := [][]byte{own, other, m.damaged(other), bytes.ToLower(own)}
		for range 20 {
			texts = append(texts, m.damaged(own))
		}
		for _, text := range texts {
			done, err := typ.agrees(text)
			if err != nil {
				t.Fatalf("-seed %d -seeds 1: %v", seed, err)
			}
			if done {
				decoded++
			}
		}
	}
	if decoded < *seeds {
		t.Errorf("the quick decoder has read only %d texts", decoded)
	}
}
