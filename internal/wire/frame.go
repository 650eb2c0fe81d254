package wire

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

const (
	typeRequest byte = iota + 1
	typeOneWay
	typeReply
	typeFailure
	typeKeepAlive
	typeAlive
	typeRenewal
)

const (
	lengthSize  = 4              // of the length field, which does not count itself
	headSize    = lengthSize + 6 // up to the body, or to the timeout
	timeoutSize = 4              // of a request
	minLength   = headSize - lengthSize
	maxMessage  = MinMaxFrame - 64 // of a failure's text, so that its frame always fits
)

// frame is a parsed frame. The body shares memory with the bytes that were parsed.
type frame struct {
	id      uint32
	typ     byte
	kind    byte
	size    int // with its length; known before the rest has arrived
	timeout time.Duration
	body    []byte
}

// parse reads the first frame in b and returns its size, or 0 if it is incomplete. A
// longer frame than limit is an error.
func (f *frame) parse(b []byte, limit int) (size int, err error) {
	*f = frame{}
	if len(b) < lengthSize {
		return 0, nil
	}
	length := int64(binary.BigEndian.Uint32(b))
	if length > int64(limit) {
		return 0, tooLong(int(length), limit)
	}
	if length < minLength {
		return 0, fmt.Errorf("%w: frame of %d bytes is shorter than its header", ErrProtocol, length)
	}
	f.size = lengthSize + int(length)
	if len(b) < headSize {
		return 0, nil
	}
	f.id, f.typ, f.kind = binary.BigEndian.Uint32(b[4:]), b[8], b[9]
	if f.typ < typeRequest || f.typ > typeRenewal {
		return 0, fmt.Errorf("%w: frame type %d", ErrProtocol, f.typ)
	}
	if f.typ == typeRequest && length < minLength+timeoutSize {
		return 0, fmt.Errorf("%w: request of %d bytes is shorter than its header", ErrProtocol, length)
	}
	if (f.id == 0) != (f.typ != typeRequest && f.typ != typeReply && f.typ != typeFailure) {
		return 0, fmt.Errorf("%w: frame of type %d with id %d", ErrProtocol, f.typ, f.id)
	}
	if len(b) < f.size {
		return 0, nil
	}
	f.body = b[headSize:f.size:f.size]
	if f.typ == typeRequest {
		f.timeout = time.Duration(binary.BigEndian.Uint32(f.body)) * time.Microsecond
		f.body = f.body[timeoutSize:]
	}
	return f.size, nil
}

func appendHead(b []byte, length int, id uint32, typ, kind byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(length))
	b = binary.BigEndian.AppendUint32(b, id)
	return append(b, typ, kind)
}

func appendRequestHead(b []byte, id uint32, kind Kind, timeout time.Duration, bodySize int) []byte {
	b = appendHead(b, minLength+timeoutSize+bodySize, id, typeRequest, byte(kind))
	return binary.BigEndian.AppendUint32(b, microseconds(timeout))
}

func appendFrame(b []byte, id uint32, typ, kind byte, body []byte) []byte {
	return append(appendHead(b, minLength+len(body), id, typ, kind), body...)
}

// microseconds rounds up, so that a positive timeout does not become 0.
func microseconds(d time.Duration) uint32 {
	if d <= 0 {
		return 0
	}
	return uint32(min((d-1)/time.Microsecond+1, math.MaxUint32))
}
