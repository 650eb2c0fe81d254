package allfields

import (
	"math"
	"math/big"
	"math/rand"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/quick"
	"time"
)

func TestValuesComeBack(t *testing.T) {
	type generated struct {
		A map[int16]*[]uint32
		B [2]struct{ C **float32 }
		D []map[string][]byte
		E int8
	}
	var chain *link
	for range maxDepth / 2 {
		chain = &link{chain}
	}
	values := append(samples(), chain)
	for seed := range int64(50) {
		v, _ := quick.Value(reflect.TypeFor[generated](), rand.New(rand.NewSource(seed)))
		values = append(values, v.Interface())
	}
	for _, want := range values {
		b := encode(t, want)
		got, missing, err := decodeAs(b, want)
		clear(b) // the value must not share it
		if err != nil || missing != "" || !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, %q, %v, want %#v", got, missing, err, want)
		}
	}
}

func TestTimesKeepInstantAndOffset(t *testing.T) {
	const layout = "2006-01-02 15:04:05.999999999 -07:00:00"
	for _, want := range []time.Time{
		time.Now(), noon.In(time.FixedZone("IST", 19800)), noon.AddDate(20000, 0, 0),
		time.Time{}.In(time.FixedZone("London", -75)), time.Time{}.In(time.FixedZone("New York", -17762)),
	} {
		got, _, err := decodeAs(encode(t, date(want)), date{})
		if back := time.Time(got.(date)); err != nil || back.Format(layout) != want.Format(layout) {
			t.Errorf("got %v, %v, want %v", back, err, want)
		}
	}
}

func TestErrorNamesTheField(t *testing.T) {
	type amount big.Int
	cycle := new(link)
	cycle.Next = cycle
	for want, v := range map[string]any{
		"field F.loaded is set":         &field[map[string]user]{map[string]user{"secret": {loaded: true}}},
		"field F.abs is set":            &field[*amount]{(*amount)(big.NewInt(1))},
		"field base is set":             &struct{ *base }{&base{}},
		"field F is a func()":           &field[func()]{func() {}},
		"field F is an interface":       &field[[]any]{[]any{base{"secret", ""}, 1}},
		"field F is a allfields.masked": &field[masked]{masked{"secret"}},
		"field F is a allfields.column": &field[column[user]]{column[user]{user{Password: "secret"}}},
		"field F is a struct":           &field[struct{ *masked }]{struct{ *masked }{&masked{}}},
		"field Next contains itself":    cycle,
	} {
		if _, err := New().Append(nil, v, math.MaxInt); err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnotherTypeIsRefused(t *testing.T) {
	for _, pair := range [][2]any{
		{300, int8(0)},
		{-1, uint(0)},
		{uint(300), uint8(0)},
		{uint(300), int8(0)},
		{uint64(math.MaxUint64), int64(0)},
		{0.1, float32(0)},
		{65, ""},
		{(*int)(nil), 0},
		{[]int{1}, [2]int{}},
		{map[int]int{1: 2}, []int{}},
		{noon, base{}},
		{base{}, noon},
		{big.NewInt(1), new(big.Rat)},
	} {
		if got, _, err := decodeAs(encode(t, pair[0]), pair[1]); err == nil {
			t.Errorf("%#v came back as %#v", pair[0], got)
		}
	}
}

func TestNumbersMayWiden(t *testing.T) {
	for _, pair := range [][2]any{{uint32(5), int64(5)}, {uint32(500), int64(500)}, {int16(500), uint64(500)}} {
		if got, _, err := decodeAs(encode(t, pair[0]), pair[1]); got != pair[1] || err != nil {
			t.Errorf("%#v came back as %#v, %v", pair[0], got, err)
		}
	}
}

func TestNewFieldIsNoticed(t *testing.T) {
	type older struct{ ID string }
	_, missing, err := decodeAs(encode(t, map[int][]*older{1: {{}}}), map[int][]*base{})
	if missing != "Name" || err != nil {
		t.Errorf("got %q, %v", missing, err)
	}
	type settings struct{ column[older] }
	stored := encode(t, settings{column[older]{older{"1"}}})
	{
		type settings struct{ column[base] }
		if _, _, err := decodeAs(stored, settings{}); err == nil {
			t.Error("a new field inside an opaque struct reads as zero")
		}
	}
}

// Other releases read these bytes.
func TestFormatStays(t *testing.T) {
	const want = "\xc1\x01\x81\xa1F\x93\x02\a\x92\x00\xdc\x00\x16\x01\x93\x03\x00\u0093\x03\x01\xa0\x93\x03\x02\xc4\x00\x93\x03\x03\x00\x93\x03\x04\x00\x93\x03\x05\x00\x93\x03\x06\x00\x93\x03\a\x00\x93\x03\b\x00\x93\x03\t\x00\x93\x03\n\x00\x93\x03\v\x00\x93\x03\f\x00\x93\x03\r\xcb\x00\x00\x00\x00\x00\x00\x00\x00\x93\x03\x0e\xcb\x00\x00\x00\x00\x00\x00\x00\x00\x93\x03\x0f\xa0\x93\x03\x10\x93\x04\xd2 \xd6<\xba\xc0\x93\x03\x11\xc4\x10\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x93\x03\x12\x91\x01\x93\x03\x13\x91\x01\x93\x03\x14\x91\x02\xc1\x01\x93\x04\xd2 \xd6<\xba\xc4\x10\x00\x00\x00\x00\x65\xe0\x71\xc0\x00\x00\x00\x01\x80\x00\x00\x00"
	if got := encode(t, field[map[int]*[]any]{map[int]*[]any{7: &heldTypes}}); string(got)+string(encode(t, noon)) != want {
		t.Errorf("got %+q", string(got)+string(encode(t, noon)))
	}
}

func TestSizeIsNearTheHeap(t *testing.T) {
	type row struct {
		Users []*user
		Extra map[string]any
		At    time.Time
	}
	b := encode(t, row{[]*user{{Password: strings.Repeat("x", 200)}, {}}, map[string]any{"a": make([]byte, 100)}, noon})
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	coder, rows := New(), make([]row, 2000)
	before := heap()
	for i := range rows {
		if _, _, err := coder.Read(b, &rows[i]); err != nil {
			t.Fatal(err)
		}
	}
	want := (heap()-before)/int64(len(rows)) + int64(reflect.TypeFor[row]().Size())
	if got, measured := coder.Size(&rows[0], len(b)); !measured || got < want*4/5 || got > want*5/4 {
		t.Errorf("got %d, %v, want about %d", got, measured, want)
	}
	if _, measured := coder.Size(big.NewInt(1), 1); measured {
		t.Error("the result of an unmarshaler counts as measured")
	}
}

// No bytes make Read panic, whatever the type is.
func FuzzDecode(f *testing.F) {
	for _, v := range samples() {
		f.Add(encode(f, v))
	}
	f.Add([]byte(header + "\xdd\x7f\xff\xff\xff"))
	f.Add([]byte(header + "\xd6\xff\x00\x00\x00\x01"))
	f.Add([]byte(header + strings.Repeat("\x91", 5000)))
	f.Fuzz(func(_ *testing.T, b []byte) {
		for _, like := range samples() {
			_, _, _ = decodeAs(b, like)
			_, _, _ = decodeAs(b[:len(b)/2], like)
		}
	})
}
