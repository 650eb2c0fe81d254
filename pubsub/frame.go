package pubsub

import (
	"encoding/binary"
	"math"
	"time"
)

// A frame has the service's number, its type, and three numbers: of the link, of the frame in the link, and
// the sender's clock in microseconds. A name and a body follow. Numbers are varints, and a name follows its length.

// The types of frames. They go over the wire.
const (
	// These are outside a link's order, and are not acknowledged.
	typeKnock byte = iota + 1 // "I have a bus, and no link to you." link is the last one; name is the node's, empty for a client.
	typeOpen                  // begins a link; name as before
	typeAck                   // seq is the frame that was handled; body is the result

	typeInterest // names, each with its kind and its number of subscribers
	typeSynced   // all interest has been sent; body lists the sender's peers. Result: whether the receiver has published.
	typeMessage  // name is the channel. Result: the number of receivers.
	typeLate     // a message whose publisher does not wait for the acknowledgement
	typeBye      // nothing follows
	typePublish  // of a client: channels and payloads. Result: see client.go.
	typeCount    // of a client: name is the question, body its names
	typePart     // the beginning of the next frame's body, see long.go
)

// shardedBit is set in the type of a frame whose channels are sharded.
const shardedBit = 0x40

type frame struct {
	typ        byte
	sharded    bool
	link, seq  uint64
	clock      time.Duration
	name, body string
}

func (f *frame) append(b []byte) []byte {
	typ := f.typ
	if f.sharded {
		typ |= shardedBit
	}
	b = binary.AppendUvarint(append(b, serviceNumber, typ), f.link)
	b = binary.AppendUvarint(binary.AppendUvarint(b, f.seq), uint64(f.clock/time.Microsecond))
	return append(appendString(b, f.name), f.body...)
}

// parseFrame reads what follows the service's number. The frame has its own memory.
func parseFrame(b []byte) (f frame, ok bool) {
	d := decoder{rest: string(b)}
	f = frame{typ: byte(d.below(128)), link: d.number(), seq: d.number(), clock: time.Duration(d.number()) * time.Microsecond, name: d.text(MaxName)}
	f.typ, f.sharded = f.typ&^shardedBit, f.typ&shardedBit != 0
	f.body = d.rest
	return f, !d.failed && len(f.body) <= maxBody
}

// maxBody is the longest body. It fits into a frame of the connection.
const maxBody = 8 << 20

func appendNumber(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendString(b []byte, s string) []byte { return append(appendNumber(b, len(s)), s...) }

// decoder reads numbers and strings. After a failure it returns zero values.
type decoder struct {
	rest   string
	failed bool
}

func (d *decoder) more() bool { return d.rest != "" }

func (d *decoder) fail() { d.rest, d.failed = "", true }

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) below(limit int) int {
	n := d.number()
	if n >= uint64(limit) {
		d.fail()
		return 0
	}
	return int(n)
}

func (d *decoder) count() int { return d.below(math.MaxInt32) }

func (d *decoder) text(longest int) (s string) {
	n := d.below(longest + 1)
	if n > len(d.rest) {
		d.fail()
		return ""
	}
	s, d.rest = d.rest[:n], d.rest[n:]
	return s
}
