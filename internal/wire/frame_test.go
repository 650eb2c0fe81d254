package wire

import (
	"bytes"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

func TestParseFrame(t *testing.T) {
	request := appendRequest(nil, 7, 3, 1500*time.Microsecond, []byte("body"))
	for _, test := range []struct {
		name string
		in   []byte
		size int
		err  error
		says string
	}{
		{"nothing", nil, 0, nil, ""},
		{"part of the length", request[:3], 0, nil, ""},
		{"part of the head", request[:9], 0, nil, ""},
		{"part of the body", request[:len(request)-1], 0, nil, ""},
		{"request", request, len(request), nil, ""},
		{"with more behind it", append(bytes.Clone(request), 1, 2), len(request), nil, ""},
		{"too long", []byte{0, 0, 4, 1}, 0, ErrTooLong, "1025 bytes, over the limit of 1024"},
		{"all ones", []byte{255, 255, 255, 255}, 0, ErrTooLong, "4294967295"},
		{"shorter than the head", []byte{0, 0, 0, 5}, 0, ErrProtocol, "frame of 5 bytes"},
		{"request without timeout", appendFrame(nil, 7, typeRequest, 1, []byte{1, 2, 3}), 0, ErrProtocol, "request of 9 bytes"},
		{"unknown type", appendFrame(nil, 7, 9, 1, nil), 0, ErrProtocol, "frame type 9"},
		{"reply to nobody", appendFrame(nil, 0, typeReply, 0, nil), 0, ErrProtocol, "id 0"},
		{"one-way with a number", appendFrame(nil, 1, typeOneWay, 0, nil), 0, ErrProtocol, "id 1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			size, err := new(frame).parse(test.in, 1024)
			if size != test.size || !errors.Is(err, test.err) || (err == nil) != (test.err == nil) {
				t.Fatalf("size %d and error %v, not %d and %v", size, err, test.size, test.err)
			}
			if err != nil && !strings.Contains(err.Error(), test.says) {
				t.Fatalf("%q does not say %q", err, test.says)
			}
		})
	}
	var f frame
	_, _ = f.parse(request, 1024)
	if f.id != 7 || f.typ != typeRequest || f.kind != 3 || f.timeout != 1500*time.Microsecond || string(f.body) != "body" {
		t.Fatalf("got %+v", f)
	}
}

// Other versions rely on this layout, so it is written out here.
func TestFrameLayout(t *testing.T) {
	for _, test := range []struct{ got, want []byte }{
		{
			appendRequest(nil, 0x01020304, 5, 6*time.Microsecond, []byte("b")),
			[]byte{0, 0, 0, 11, 1, 2, 3, 4, 1, 5, 0, 0, 0, 6, 'b'},
		},
		{appendFrame(nil, 9, typeReply, 0, []byte("b")), []byte{0, 0, 0, 7, 0, 0, 0, 9, 3, 0, 'b'}},
		{
			(&opening{version: Version{1, 2}, refusal: 3, maxFrame: 4 << 20, hello: []byte("hi")}).append(nil),
			[]byte("peerwire\x00\x0b\x01\x02\x03\x00\x40\x00\x00\x00\x02hi"),
		},
		{
			(&opening{version: Version{1, 2}, maxFrame: 4 << 20, hello: []byte("hi"), relayTo: []byte("to")}).append(nil),
			[]byte("peerwire\x00\x0e\x01\x02\x00\x00\x40\x00\x00\x00\x02hi\x02to"),
		},
		{appendFrame(nil, 0, typeKeepAlive, 0, nil), []byte{0, 0, 0, 6, 0, 0, 0, 0, 5, 0}},
		{appendFrame(nil, 0, typeAlive, 0, nil), []byte{0, 0, 0, 6, 0, 0, 0, 0, 6, 0}},
		{appendFrame(nil, 0, typeRenewal, 0, []byte("c")), []byte{0, 0, 0, 7, 0, 0, 0, 0, 7, 0, 'c'}},
	} {
		if !bytes.Equal(test.got, test.want) {
			t.Errorf("% x, not % x", test.got, test.want)
		}
	}
}

func TestMicroseconds(t *testing.T) {
	for in, want := range map[time.Duration]uint32{
		-1: 0, 0: 0, 1: 1, time.Microsecond: 1, time.Microsecond + 1: 2, time.Second: 1e6,
		2 * time.Hour: math.MaxUint32, math.MaxInt64: math.MaxUint32,
	} {
		if got := microseconds(in); got != want {
			t.Errorf("%v is %d, not %d", in, got, want)
		}
	}
}

// Numbers wrap around, and are never 0 or that of a call in flight.
func TestCallNumbers(t *testing.T) {
	c := newCalls()
	c.last = math.MaxUint32 - 5
	slow := &call{}
	c.add(slow)
	c.last -= 2
	for range 10 {
		k := &call{}
		c.add(k)
		if k.id == 0 || k.id == slow.id {
			t.Fatalf("number %d", k.id)
		}
		if c.take(k.id) != k || c.take(k.id) != nil {
			t.Fatalf("call %d is not there once", k.id)
		}
	}
	if c.take(slow.id) != slow {
		t.Fatal("the slow call was lost")
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(appendRequest(nil, 7, 3, time.Second, []byte("body")))
	f.Add(appendFrame(appendFrame(nil, 1, typeReply, 0, []byte("a")), 0, typeOneWay, 3, []byte("b")))
	f.Add(appendFrame(nil, 1, typeFailure, 3, []byte("no")))
	f.Add([]byte{0, 0, 3, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		rest := b
		for {
			var fr frame
			size, err := fr.parse(rest, MinMaxFrame)
			if size == 0 || err != nil {
				break
			}
			var again []byte
			if fr.typ == typeRequest {
				again = appendRequest(nil, fr.id, Kind(fr.kind), fr.timeout, fr.body)
			} else {
				again = appendFrame(nil, fr.id, fr.typ, fr.kind, fr.body)
			}
			if !bytes.Equal(again, rest[:size]) {
				t.Fatalf("% x became % x", rest[:size], again)
			}
			rest = rest[size:]
		}
		readAll(t, bytes.NewReader(b))
		readAll(t, iotest.HalfReader(bytes.NewReader(b)))
	})
}

// readAll makes a connection read the bytes while a call is in flight.
func readAll(t *testing.T, in io.Reader) {
	set, err := Config{MaxFrame: 100 << 10}.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	e := established{nc: &script{in: in}, from: in, peer: opening{maxFrame: MinMaxFrame}}
	c := newConn(set, echo, e)
	k := newCall()
	c.calls.add(k)
	c.running.Go(c.writer) // ends with the connection
	err = c.read()
	if err == nil {
		t.Fatal("reading ended without a reason")
	}
	c.end(err)
	c.running.Done()
	c.running.Wait()
	<-k.done
}

func appendRequest(b []byte, id uint32, kind Kind, timeout time.Duration, body []byte) []byte {
	return append(appendRequestHead(b, id, kind, timeout, len(body)), body...)
}
