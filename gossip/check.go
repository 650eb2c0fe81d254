package gossip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// memberlist v0.7.0 trusts everybody who has the key. Some messages make it panic, and some
// make it allocate as much as a header announces, or unpack without a limit. So every message
// is read here first, as memberlist would read it.

// The kinds of messages: memberlist v0.7.0, net.go:66.
const (
	msgPing byte = iota
	msgIndirectPing
	msgAck
	msgSuspect
	msgAlive
	msgDead
	msgPushPull
	msgCompound
	msgUser
	_ // compressed: no member sends it, see tune
	_ // encrypted: keys.go does that
	msgNack
	msgCRC
	msgError
)

var inPackets = []byte{msgUser, msgPing, msgIndirectPing, msgAck, msgNack, msgSuspect, msgAlive, msgDead}

const (
	maxExchanged = 1 << 14 // members in a state exchange
	maxErrorLen  = 1 << 10
)

// versions are the protocol versions that every member names. memberlist refuses all state
// exchanges while it knows a member, dead or alive, with versions that do not fit.
const versions = "\x01\x05\x02\x00\x00\x00"

// message has the fields of all structs that memberlist sends. A name means the same in each.
type message struct {
	SeqNo, Incarnation           uint32
	Name, Node, From, SourceNode string
	Addr, Target, SourceAddr     []byte
	Port, SourcePort             uint16
	Meta, Vsn, Payload           []byte
	State, Nodes, UserStateLen   int
	UserMsgLen                   int
	Nack, Join                   bool
	Error                        string
}

var errMalformed = errors.New("a message that memberlist does not write")

// format is memberlist's, but without unknown fields.
var format codec.MsgpackHandle

func init() { format.ErrorIfNoField = true }

// readMessage reads the struct at the start of b, and returns what follows it.
func readMessage(b []byte) (m message, rest []byte, err error) {
	if len(b) == 0 || b[0]&0xf0 != 0x80 { // the codec would also read a struct from a list
		return m, nil, errMalformed
	}
	r := bytes.NewReader(b)
	if err := codec.NewDecoder(r, &format).Decode(&m); err != nil {
		return m, nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	switch {
	case max(len(m.Name), len(m.Node), len(m.From), len(m.SourceNode)) > maxID,
		len(m.Error) > maxErrorLen, m.Nodes > maxExchanged,
		len(m.Vsn) > 0 && string(m.Vsn) != versions,
		uint64(m.Incarnation) > highestIncarnation():
		return m, nil, errMalformed
	}
	return m, b[len(b)-r.Len():], nil
}

// highestIncarnation limits the number of an alive or dead message. A member that objects to
// its own death raises the number by one. It could not raise one near the maximum, and would
// be dead to all others for ever. So a number is believed if it is at most one for each second
// since 1970, with a million more for clocks that are behind.
func highestIncarnation() uint64 {
	return min(uint64(max(time.Now().Unix(), 0))+1<<20, 1<<32-1)
}

func withoutChecksum(packet []byte) []byte {
	if len(packet) > crcHead && packet[0] == msgCRC {
		return packet[crcHead:]
	}
	return packet
}

// checkPacket checks the messages of a packet.
func checkPacket(b []byte) error {
	b = withoutChecksum(b) // memberlist compares it
	if len(b) < 2 || b[0] != msgCompound {
		return check(b, inPackets...)
	}
	sizes, parts := b[2:], int(b[1])
	if len(sizes) < 2*parts {
		return errMalformed
	}
	rest := sizes[2*parts:]
	for i := range parts {
		n := int(binary.BigEndian.Uint16(sizes[2*i:]))
		if n > len(rest) {
			return errMalformed
		}
		if err := check(rest[:n], inPackets...); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// checkStream checks the message of a stream, which is a request or an answer.
func checkStream(b []byte, request bool) error {
	if request && len(b) > 0 && b[0] == msgUser { // in a stream, a broadcast follows its length
		head, rest, err := readMessage(b[1:])
		if err != nil || head.UserMsgLen != len(rest) {
			return errMalformed
		}
		return checkBroadcast(rest)
	}
	if request {
		return check(b, msgPushPull, msgPing)
	}
	return check(b, msgPushPull, msgAck, msgError)
}

// check checks one message, which must be of one of these kinds. It consists of one struct. In
// a state exchange a struct for each member follows, and the application's state.
func check(b []byte, kinds ...byte) error {
	if len(b) == 0 || !slices.Contains(kinds, b[0]) {
		return fmt.Errorf("%w: it starts with %x", errMalformed, b[:min(len(b), 1)])
	}
	if b[0] == msgUser {
		return checkBroadcast(b[1:])
	}
	head, rest, err := readMessage(b[1:])
	for i := 0; i < head.Nodes && err == nil; i++ {
		_, rest, err = readMessage(rest)
	}
	if err == nil && len(rest) != head.UserStateLen {
		err = errMalformed
	}
	return err
}

func checkBroadcast(b []byte) error {
	if len(b) < castHeader || len(b) > castHeader+MaxBroadcast {
		return errMalformed
	}
	return nil
}
