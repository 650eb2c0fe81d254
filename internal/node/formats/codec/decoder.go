package codec

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// ErrMalformed is returned for bytes that are not what they should be. Peers see its
// text, so it stays as it is.
var ErrMalformed = errors.New("cluster: message is malformed")

// Decoder reads from bytes that may be anything. After the first error all its
// results are zero. A later minor version may add bytes at the end: Err does not
// mind them.
type Decoder struct {
	b      []byte
	failed bool
}

// NewDecoder returns a decoder of b.
func NewDecoder(b []byte) Decoder { return Decoder{b: b} }

// NewTextDecoder returns a decoder of s. Nobody may change the bytes that it returns.
func NewTextDecoder(s string) Decoder { return NewDecoder(view(s)) }

// Fail makes the decoder fail.
func (d *Decoder) Fail() { d.b, d.failed = nil, true }

// Failed reports whether the decoder has failed.
func (d *Decoder) Failed() bool { return d.failed }

// Err returns ErrMalformed if the decoder has failed.
func (d *Decoder) Err() error {
	if d.failed {
		return ErrMalformed
	}
	return nil
}

// More reports whether bytes are left.
func (d *Decoder) More() bool { return len(d.b) > 0 }

// Len returns how many bytes are left.
func (d *Decoder) Len() int { return len(d.b) }

// remaining reads all that is left. Like Next and Bytes, it does not copy.
func (d *Decoder) remaining() []byte { return d.Next(len(d.b)) }

// Next reads n bytes.
func (d *Decoder) Next(n int) []byte {
	if n < 0 || n > len(d.b) {
		d.Fail()
		return nil
	}
	x := d.b[:n:n]
	d.b = d.b[n:]
	return x
}

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	if b := d.Next(1); b != nil {
		return b[0]
	}
	return 0
}

// Uvarint reads a number of any length.
func (d *Decoder) Uvarint() uint64 {
	x, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.Fail()
		return 0
	}
	d.b = d.b[n:]
	return x
}

// UpTo reads a number that is at most limit.
func (d *Decoder) UpTo(limit int) int {
	x := d.Uvarint()
	if x > uint64(limit) {
		d.Fail()
		return 0
	}
	return int(x)
}

// Length reads the length of a list. Each element takes at least size bytes, so a
// short message cannot ask for much memory.
func (d *Decoder) Length(size int) int { return d.UpTo(len(d.b) / size) }

// Uint64 reads 8 bytes.
func (d *Decoder) Uint64() uint64 {
	if b := d.Next(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Bytes reads bytes with their length before them.
func (d *Decoder) Bytes() []byte { return d.Next(d.UpTo(len(d.b))) }

// String reads a copy of Bytes.
func (d *Decoder) String() string { return string(d.Bytes()) }

// Duration reads a duration.
func (d *Decoder) Duration() time.Duration {
	us := d.Uvarint()
	if us > uint64(1<<62/time.Microsecond) {
		d.Fail()
		return 0
	}
	return time.Duration(us) * time.Microsecond
}

// Member reads a member's incarnation.
func (d *Decoder) Member() protocol.Member { return protocol.Member(d.Uint64()) }
