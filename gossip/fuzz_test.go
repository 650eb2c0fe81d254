package gossip

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// victim is a node and the keys to talk to it.
type victim struct {
	id identity
	h  *host
}

// victims starts a node with a key and one without.
func victims(f *testing.F) []victim {
	all := []victim{{identityWith(f), newNetwork(f).host(0)}, {identityWith(f, key(1)), newNetwork(f).host(0)}}
	for _, v := range all {
		cfg := Config{ID: "a", Transport: v.h.open, MergeState: func([]byte, bool) {}, OnMessage: func([]byte) {}}
		if v.id.secret == 1 {
			cfg.Keys = [][]byte{key(1)}
		}
		g, err := Start(cfg)
		if err != nil {
			f.Fatal(err)
		}
		f.Cleanup(func() { _ = g.Close() })
	}
	return all
}

// send sends a message like a member does.
func (v *victim) send(t *testing.T, b []byte, byStream bool) {
	if !byStream {
		p := v.id.seal(b)[0]
		v.h.packets <- &memberlist.Packet{Buf: p, From: net.UDPAddrFromAddrPort(v.h.addr), Timestamp: time.Now()}
		return
	}
	here, there := net.Pipe()
	defer here.Close()
	v.h.streams <- there
	out, in, err := v.id.greet(here)
	if err != nil {
		t.Fatal(err)
	}
	if out.writeMessage(here, b) != nil {
		return
	}
	answer, err := in.readMessage(here, func(int) error { return nil })
	if err == nil && checkStream(answer, false) != nil {
		t.Errorf("it answers %q", answer)
	}
}

// Whatever a member sends, memberlist does not panic.
func FuzzMember(f *testing.F) {
	alive := "\x04\x86\xabIncarnation\x01\xa4Node\xa1b\xa4Addr\xa4\x0a\x00\x00\x02\xa4Port\x01\xa4Meta\xc0\xa3Vsn\xa6\x01\x05\x02\x00\x00\x00"
	for _, s := range []string{
		"", "\x00", alive,
		"\x00\x82\xa5SeqNo\x01\xa4Node\xa1a",
		"\x01\x85\xa5SeqNo\x01\xa6Target\xa4\x0a\x00\x00\x02\xa4Port\x01\xa4Node\xa1a\xa4Nack\xc3",
		"\x02\x82\xa5SeqNo\x01\xa7Payload\xc0",
		"\x03\x83\xabIncarnation\x01\xa4Node\xa1a\xa4From\xa1b",
		"\x05\x83\xabIncarnation\x01\xa4Node\xa1b\xa4From\xa1b",
		"\x07\x01\x00\x02\x08\x01",
		"\x06\x83\xa5Nodes\x00\xacUserStateLen\x01\xa4Join\xc3x",
		"\x06\x83\xa5Nodes\x01\xacUserStateLen\x00\xa4Join\xc3\x87\xa4Name\xa1c\xa4Addr\xa4\x0a\x00\x00\x03\xa4Port\x01\xa4Meta\xc0\xabIncarnation\x01\xa5State\x02\xa3Vsn\xa6\x01\x05\x02\x00\x00\x00",
		"\x08\x81\xaaUserMsgLen\x01x", "\x08\x81\xaaUserMsgLen\x0a\xff12345678x",
		"\x09\x82\xa4Algo\x00\xa3Buf\xa1x",
		"\x0b\x81\xa5SeqNo\x01",
		"\x0d\x81\xa5Error\xa1x",
	} {
		f.Add([]byte(s), false)
		f.Add([]byte(s), true)
	}
	all := victims(f)
	f.Fuzz(func(t *testing.T, b []byte, byStream bool) {
		for _, v := range all {
			v.send(t, b, byStream)
		}
	})
}

// shapes are the fields of each kind of message that consists of one struct.
var shapes = map[byte][]string{
	msgPing:         {"SeqNo", "Node", "SourceAddr", "SourcePort", "SourceNode"},
	msgIndirectPing: {"SeqNo", "Target", "Port", "Node", "Nack", "SourceAddr", "SourcePort", "SourceNode"},
	msgAck:          {"SeqNo", "Payload"},
	msgNack:         {"SeqNo"},
	msgSuspect:      {"Incarnation", "Node", "From"},
	msgDead:         {"Incarnation", "Node", "From"},
	msgAlive:        {"Incarnation", "Node", "Addr", "Port", "Meta", "Vsn"},
	msgError:        {"Error"},
}

// A state exchange is a header, a struct for each member, and the application's state.
var (
	pushPullShape = []string{"Nodes", "UserStateLen", "Join"}
	memberShape   = []string{"Name", "Addr", "Port", "Meta", "Incarnation", "State", "Vsn"}
)

// FuzzMemberFields is like FuzzMember, but memberlist could have written the messages. So
// they pass the check, with any values.
func FuzzMemberFields(f *testing.F) {
	for kind := range msgError + 1 {
		f.Add(kind, uint32(1), "a", "b", uint16(7946), []byte{1, 5, 2, 0, 0, 0}, byte(kind%4))
		f.Add(kind, ^uint32(0), "b", "b", uint16(0), []byte{0, 0, 0, 0, 0, 0}, byte(kind%4))
	}
	all := victims(f)
	f.Fuzz(func(t *testing.T, kind byte, number uint32, name, other string, port uint16, bytes []byte, state byte) {
		write := func(b []byte, shape []string) []byte {
			b = append(b, 0x80|byte(len(shape)))
			for _, field := range shape {
				b = appendText(b, field)
				switch field {
				case "Node", "Name", "SourceNode":
					b = appendText(b, name)
				case "From", "Error":
					b = appendText(b, other)
				case "Addr", "SourceAddr", "Target":
					b = binary.BigEndian.AppendUint32(append(b, 0xa4), number|10<<24)
				case "Port", "SourcePort":
					b = binary.BigEndian.AppendUint16(append(b, 0xcd), port)
				case "Vsn", "Meta":
					b = appendText(b, string(bytes))
				case "Payload":
					b = append(b, 0xc0)
				case "State":
					b = append(b, state)
				case "Nodes":
					b = append(b, 2)
				case "UserStateLen":
					b = append(b, byte(len(other)&0x7f))
				case "Join", "Nack":
					b = append(b, 0xc2|state&1)
				default:
					b = binary.BigEndian.AppendUint32(append(b, 0xce), number)
				}
			}
			return b
		}
		b := []byte{kind}
		switch kind {
		case msgPushPull:
			b = write(write(write(b, pushPullShape), memberShape), memberShape)
			b = append(b, other[:len(other)&0x7f]...)
		default:
			b = write(b, shapes[kind])
		}
		for _, v := range all {
			v.send(t, b, false)
			v.send(t, b, true)
		}
	})
}

func appendText(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(append(b, 0xda), uint16(len(s))), s...)
}

// Anything that a stranger sends is dropped.
func FuzzStranger(f *testing.F) {
	f.Add([]byte(nil))
	f.Add([]byte(magic))
	stranger := identityWith(f)
	f.Add(stranger.greeting(nil, nil).text)
	f.Add(stranger.greeting(stranger.keys, nil).text)
	f.Add(append(stranger.greeting(stranger.keys, nil).text, bytes.Repeat([]byte{1}, sealedLen)...))
	f.Add(stranger.seal([]byte("x"))[0])
	id := identityWith(f, key(1))
	id.foreign = func(l string) string { return fmt.Sprintf("has %q", l) }
	f.Fuzz(func(t *testing.T, b []byte) {
		if msg, err := id.open(b); err == nil {
			t.Errorf("%q is a packet with %q", b, msg)
		}
		conn := &script{in: bytes.NewReader(b)}
		if _, _, err := id.answer(conn); err == nil {
			t.Errorf("%q is a greeting", b)
		}
		conn.in.Reset(b)
		if _, _, err := id.greet(conn); err == nil {
			t.Errorf("%q is an answer to a greeting", b)
		}
	})
}

// script is a stream that has received everything that will come.
type script struct{ in *bytes.Reader }

func (s *script) Read(b []byte) (int, error)  { return s.in.Read(b) }
func (s *script) Write(b []byte) (int, error) { return len(b), nil }
