package gobs

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

type (
	item struct {
		Name  string
		Count int
	}
	twin   item // gob decodes each of the two from the other's definition
	basket struct {
		Items []item
		Note  any
		Next  *basket
	}
	session struct {
		Deadline time.Time
		Values   map[string]any
	}
)

func init() {
	for _, value := range []any{item{}, twin{}, basket{}, []any{}, map[string]any{}, [2]int{}, time.Time{}, netip.Addr{}} {
		gob.Register(value)
	}
}

func encode(t testing.TB, value any) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(value); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func randomValue(t testing.TB, r *rand.Rand, depth int) any {
	inner := func() any {
		if depth == 0 {
			return r.IntN(200)
		}
		return randomValue(t, r, depth-1)
	}
	kinds := []func() any{
		func() any { return r.IntN(200) }, // some are encoded like the ID of a type
		func() any { return r.Float64() },
		func() any { return strings.Repeat("a", r.IntN(300)) },
		func() any { return encode(t, item{"data that looks like a definition", 1}) },
		func() any { return []string{"tea", "milk"} },
		func() any { return [2]int{1, r.Int()} },
		func() any { return time.Unix(r.Int64N(1e9), 0).UTC() },
		func() any { return netip.AddrFrom4([4]byte{10, 0, 0, byte(r.IntN(256))}) },
		func() any { return item{"tea", r.IntN(3)} },
		func() any { return twin{"milk", r.IntN(3)} },
		func() any { return basket{Items: []item{{"tea", 1}}, Note: inner(), Next: &basket{}} },
		func() any { return []any{inner(), inner()} },
		func() any { return map[string]any{"inner": inner()} },
	}
	return kinds[r.IntN(len(kinds))]()
}

// randomStream returns a session of scs or of gorilla.
func randomStream(t testing.TB, r *rand.Rand) []byte {
	named, others := make(map[string]any), make(map[any]any)
	for i := range r.IntN(4) {
		value := randomValue(t, r, 2)
		named[fmt.Sprint("key", i)], others[i] = value, value
	}
	if r.IntN(2) == 0 {
		return encode(t, others)
	}
	return encode(t, session{time.Unix(r.Int64N(1e9), 0).UTC(), named})
}

// outcome turns a panic into an error, because gob itself panics on some damaged streams.
func outcome[T any](decode func() (T, error)) (value T, err error) {
	defer func() {
		if recover() != nil {
			err = errPanic
		}
	}()
	return decode()
}

// compare decodes the streams in order, and only then checks the values, because a later call must not change them.
func compare[T any](t *testing.T, streams ...[]byte) {
	t.Helper()
	values, errs := make([]T, len(streams)), make([]error, len(streams))
	for i, stream := range streams {
		values[i], errs[i] = Decode[T](stream)
	}
	for i, stream := range streams {
		want, wantErr := outcome(func() (value T, err error) {
			err = gob.NewDecoder(bytes.NewReader(stream)).Decode(&value)
			return value, err
		})
		isSame := reflect.DeepEqual(values[i], want) || hasNaN(want) && hasNaN(values[i])
		if !isSame || fmt.Sprint(errs[i]) != fmt.Sprint(wantErr) {
			t.Fatalf("%q gives %v, %v, want %v, %v", stream, values[i], errs[i], want, wantErr)
		}
	}
}

// hasNaN reports whether a value has a number that equals nothing.
func hasNaN(value any) bool { return strings.Contains(fmt.Sprint(value), "NaN") }

func TestDecodeAgreesWithANewDecoder(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		whole := randomStream(t, r)
		damaged := bytes.Clone(whole)
		damaged[r.IntN(len(damaged))] ^= 1 << r.IntN(8)
		streams := [][]byte{whole, whole, damaged, whole, whole[:r.IntN(len(whole))], slices.Concat(whole, damaged)}
		compare[session](t, streams...)
		compare[map[any]any](t, streams...)
	}
}

func TestEmptyAndLargeValues(t *testing.T) {
	empty, large := encode(t, map[any]any{}), encode(t, map[any]any{1: make([]byte, maxStream)})
	compare[map[any]any](t, nil, empty, empty, large, large)
}

// shorter expects more bytes than it has stored, as after a change of its format.
type shorter struct{ Last byte }

func (shorter) GobEncode() ([]byte, error) { return []byte{1}, nil }

func (s *shorter) GobDecode(b []byte) error {
	s.Last = b[1]
	return nil
}

func TestPanicBecomesAnError(t *testing.T) {
	if _, err := Decode[shorter](encode(t, shorter{})); err == nil {
		t.Error("there is no error")
	}
}

// messages returns the messages of a stream.
func messages(stream []byte) (all [][]byte) {
	for len(stream) > 0 {
		length, rest := cutNumber(stream)
		all, stream = append(all, rest[:length]), rest[length:]
	}
	return all
}

func TestKeptDecoderKnowsNoMoreThanANewOne(t *testing.T) {
	t.Log("a type is used before its definition")
	whole := encode(t, []any{item{"tea", 1}, twin{"milk", 2}})
	damaged := bytes.Clone(whole)
	parts := messages(damaged) // the last two begin with the IDs of item and twin
	copy(parts[2], parts[3][:2])
	compare[[]any](t, whole, damaged)

	t.Log("only an earlier stream has defined a type")
	nested := encode(t, []any{[]any{item{"tea", 1}}})
	var second bytes.Buffer
	encoder := gob.NewEncoder(&second)
	for range 2 {
		second.Reset()
		if err := encoder.Encode([]any{[]any{item{"tea", 1}}}); err != nil {
			t.Fatal(err)
		}
	}
	compare[[]any](t, nested, slices.Concat(nested[:1+nested[0]], second.Bytes()))
}

func TestUsualSessionsNeedNoNewDecoder(t *testing.T) {
	s := &set{decoders: make(map[kind]*gob.Decoder)}
	for range 20 { // in each order of the map
		stream := encode(t, session{Values: map[string]any{"user": "ada", "basket": basket{Items: []item{{"tea", 1}}}, "roles": []string{"admin"}}})
		if !s.decode(stream, new(session)) || len(s.decoders) != 1 {
			t.Fatalf("there are %d decoders after %q", len(s.decoders), stream)
		}
	}
}

func TestDecodersAreBounded(t *testing.T) {
	s := &set{decoders: make(map[kind]*gob.Decoder)}
	for length := range maxDecoders + 1 {
		value := reflect.New(reflect.ArrayOf(length, reflect.TypeFor[int]())).Interface()
		s.decode(encode(t, value), value)
		if len(s.decoders) > maxDecoders {
			t.Fatalf("there are %d decoders", len(s.decoders))
		}
	}
}

// The first stream leaves a decoder for the second.
func FuzzDecode(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 20 {
		stream := randomStream(f, r)
		f.Add(stream, stream)
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		compare[session](t, first, second, second)
		compare[map[any]any](t, first, second, second)
	})
}
