//go:build long

package codec

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

func TestAnswersThereAndBack(t *testing.T) {
	gen := protocol.Generation{Count: 3, Raiser: 9}
	for _, a := range []protocol.Answer{
		{Status: protocol.Found, Lease: true, Loaded: true, Version: 4, Count: 3, Left: time.Second, Generation: gen, Value: []byte("v")},
		{Status: protocol.Found, Version: 4, Tags: []uint64{7, 8}, Value: []byte("v")},
		{Status: protocol.Missing, Newest: 5, Taken: 6, Generation: gen},
		{Status: protocol.YourTurn, Turn: 7},
		{Status: protocol.Written, Version: 7, Value: []byte("12")},
		{Status: protocol.Loading},
		{Status: protocol.Changed},
		{Status: protocol.Deleted},
		{Status: protocol.OutOfRange},
		{Status: protocol.Declined},
		{Status: protocol.Panicked},
		{Status: protocol.Found, Value: []byte("the reply to an edit")},
		{Status: protocol.Partial, Unconfirmed: []protocol.Member{4, 5}},
		{Status: protocol.NotMine},
		{Status: protocol.NotExecuted},
		{Status: protocol.Unavailable},
		{Status: protocol.Overloaded},
		{Status: protocol.Failed, Err: errors.New("broken")},
	} {
		b := AppendAnswer(nil, &a, 9)
		var got protocol.Answer
		digest, err := DecodeAnswer(b, &got)
		if err != nil || (digest == 9) != (a.Status == protocol.NotMine) || !reflect.DeepEqual(got, a) {
			t.Errorf("%v:\n got %+v, %v\nwant %+v", a.Status, got, err, a)
		}
	}
}

func TestRequestsThereAndBack(t *testing.T) {
	for _, w := range []Want{{}, {Near: time.Second, Load: true}, {Load: true, Wait: true, Over: 7}, {Near: time.Second, Tags: []uint64{3, 1 << 63}}} {
		get, err := DecodeGet(AppendGet(nil, "c", "key", &w))
		if want := (Get{Want: w, Cache: []byte("c"), Key: []byte("key")}); err != nil || !reflect.DeepEqual(get, want) {
			t.Errorf("%+v, %v", get, err)
		}
	}
	for _, c := range []protocol.WriteCall{
		{Value: []byte("value"), TTL: time.Second},
		{Value: []byte{}, Tags: []uint64{7}, Keep: time.Minute, Delta: -5},
		{Value: []byte("arguments"), Stamp: protocol.Stamp{Version: 7, Within: time.Second, Elsewhere: true}},
		{Value: []byte{}, If: protocol.Condition{Kind: protocol.IfAbsent}},
		{Value: []byte{}, If: protocol.UnchangedSince(protocol.Basis{Entry: 7})},
		{Value: []byte{}, If: protocol.UnchangedSince(protocol.Basis{Newest: 7, Count: 3, Owner: 9, Taken: 1 << 63})},
	} {
		write, err := DecodeWrite(AppendWrite(nil, "c", "key", &c))
		if want := (Write{Cache: []byte("c"), Key: []byte("key"), Call: c}); err != nil || !reflect.DeepEqual(write, want) {
			t.Errorf("%+v, %v", write, err)
		}
	}
	for _, r := range []protocol.Loaded{
		{Turn: 7, Value: []byte("value"), TTL: time.Second, Tags: []uint64{7}},
		{Turn: 7, Value: []byte{}, Missing: true, Recall: time.Second},
		{Turn: 7, Err: errors.New("broken")},
	} {
		l, err := DecodeLoaded(AppendLoaded(nil, "c", "key", &r))
		if want := (Loaded{Cache: []byte("c"), Key: []byte("key"), Result: r}); err != nil || !reflect.DeepEqual(l, want) {
			t.Errorf("%+v, %v", l, err)
		}
	}
	if service, request, err := DecodeAsk(AppendAsk(nil, "service", "request")); service != "service" || request != "request" || err != nil {
		t.Errorf("%q, %q, %v", service, request, err)
	}
	b := AppendString(AppendString(AppendGetMany(nil, "c", Want{}, 2), "key"), "another")
	many, err := DecodeGetMany(b)
	if err != nil || string(many.Cache) != "c" || many.Count != 2 || many.Keys.String() != "key" || many.Keys.String() != "another" {
		t.Errorf("%+v, %v", many, err)
	}
}

func TestKeysAreChecked(t *testing.T) {
	for _, key := range []string{"", strings.Repeat("k", MaxKey+1)} {
		_, get := DecodeGet(AppendGet(nil, "c", key, &Want{}))
		_, write := DecodeWrite(AppendWrite(nil, "c", key, &protocol.WriteCall{}))
		_, many := DecodeGetMany(AppendString(AppendGetMany(nil, "c", Want{}, 1), key))
		for _, err := range []error{get, write, many} {
			if !errors.Is(err, ErrMalformed) {
				t.Errorf("a key of %d bytes: %v", len(key), err)
			}
		}
	}
}

// Reads and writes are decoded without a copy.
func TestHotPathDoesNotAllocate(t *testing.T) {
	get, write := AppendGet(nil, "c", "key", &Want{}), AppendWrite(nil, "c", "key", &protocol.WriteCall{Value: []byte("value")})
	found := protocol.Answer{Status: protocol.Found, Value: []byte("value"), Version: 7}
	answer, buf := AppendAnswer(nil, &found, 0), make([]byte, 0, 64)
	allocs := testing.AllocsPerRun(100, func() {
		_, err1 := DecodeGet(get)
		_, err2 := DecodeWrite(write)
		var a protocol.Answer
		_, err3 := DecodeAnswer(answer, &a)
		if err1 != nil || err2 != nil || err3 != nil {
			t.Fatal(err1, err2, err3)
		}
		buf = AppendAnswer(buf[:0], &found, 0)
		buf = AppendGet(buf[:0], "c", "key", &Want{})
	})
	if allocs > 0 {
		t.Errorf("%v allocations", allocs)
	}
}

// Bytes of a peer may be anything.
func FuzzDecode(f *testing.F) {
	r := testCaches()
	for _, m := range testMessages() {
		f.Add(AppendMessage(nil, &m, r)[lengthBytes:])
	}
	f.Add(AppendGet(nil, "c", "key", &Want{}))
	f.Add(AppendString(AppendGetMany(nil, "c", Want{}, 1), "key"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := testCaches()
		if m, known, err := DecodeMessage(b, r); known && err == nil {
			again := AppendMessage(nil, &m, r)
			if _, _, err := DecodeMessage(again[lengthBytes:], r); err != nil {
				t.Errorf("what was understood is not after it was written again: %v", err)
			}
		} else if err != nil && !errors.Is(err, ErrMalformed) {
			t.Errorf("error is %v", err)
		}
		if many, err := DecodeGetMany(b); err == nil {
			for range many.Count {
				if key := many.Keys.Bytes(); !validKey(key) {
					t.Errorf("a key of %d bytes was accepted", len(key))
				}
			}
		}
		_, _ = DecodeGet(b)
		_, _ = DecodeWrite(b)
		_, _ = DecodeLoaded(b)
		_, _ = Decode[Copy](b)
		_, _ = DecodeCopyPiece(b, Copy{Slots: []int{1}}, r)
		_, _ = Decode[Fetch](b)
		_, _ = DecodeWith[FetchPiece](b, r)
		_, _ = Decode[Ping](b)
		_, _ = Decode[Pong](b)
		_, _ = DecodeAnswer(b, new(protocol.Answer))
		for frame := b; len(frame) > 0; {
			entry, rest, err := NextEntry(frame)
			if err != nil {
				break
			}
			if len(entry) == 0 || len(rest) >= len(frame) {
				t.Fatal("entries do not end")
			}
			frame = rest
		}
		d := NewDecoder(b)
		DecodeGenerations(&d, r)
	})
}
