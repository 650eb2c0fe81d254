package resp

import (
	"errors"
	"io"
	"math"

	"github.com/peercache/peercache/redisfront/internal/budget"
)

// The limits of the protocol. A client that exceeds one gets a ProtocolError.
const (
	MaxBulk = 512 << 20 // the maximum declared length of an argument, as in Redis
	MaxLine = 64 << 10  // the maximum length of an inline command, as in Redis

	guestArgs    = 10
	guestCommand = 16 << 10
)

// MaxArgs is the maximum number of arguments of a command. A command with more is skipped with ErrTooLarge.
const MaxArgs = 1 << 20

const (
	firstBuffer = 512      // the initial size of the read buffer, which is enough for an idle connection
	keptBuffer  = 16 << 10 // a larger read buffer is shrunk to this size after the command that needed it
	keptArgs    = 256
	argSize     = 24 // the size of a slice header, which each argument needs
	maxHeader   = 32
)

// These errors say that a command was skipped. The next one can be read.
var (
	ErrTooLarge = errors.New("resp: the command is too large")
	ErrNoMemory = errors.New("resp: no memory for the command")
)

// ProtocolError means that the input is malformed and cannot be read any further. Its text is the same as in Redis.
type ProtocolError string

func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

// Reader cuts a stream into commands. It takes memory only for bytes that have arrived, and
// copies no argument.
type Reader struct {
	Limit  int  // the maximum size of one command in bytes
	Guest  bool // the client has not authenticated, and may send only short commands
	Memory *budget.Account

	buf        []byte
	start, end int      // buf[start:end] is the input that Next has not returned yet
	args       [][]byte // backs the arguments of all commands returned since the last Fill
	argsHeld   int      // bytes reserved in Memory for args

	// The fields below describe a command that has only partly arrived.
	left    int   // the number of arguments that have not been fully received and checked
	scanned int   // how many bytes of the command have been checked
	need    int   // the command's minimum length, as far as its headers show
	skipped error // why the command is being skipped, or nil
	discard int   // bytes to discard before the next argument header of a skipped command

	kept     [][]byte // the first arguments of a skipped command, for Skipped to return
	keptHeld int      // bytes reserved in Memory for kept
}

// Partial reports whether a part of a command has arrived. Call it after Next has returned nothing.
func (r *Reader) Partial() bool { return r.start < r.end || r.skipped != nil }

// Full reports whether the last Fill has filled the buffer, in which case more input is probably waiting.
func (r *Reader) Full() bool { return r.end > 0 && r.end == len(r.buf) }

// Next returns the next command, or nil and no error if it needs Fill first. The arguments are
// valid until Fill.
func (r *Reader) Next() (args [][]byte, err error) {
	if r.kept != nil && r.skipped == nil {
		r.Memory.Give(r.keptHeld)
		r.kept, r.keptHeld = nil, 0
	}
	for {
		start := r.start
		switch {
		case r.skipped != nil:
			return nil, r.skip()
		case r.start == r.end:
			return nil, nil
		case r.buf[r.start] == '*':
			args, err = r.array()
		default:
			args, err = r.inline()
		}
		if len(args) > 0 || err != nil {
			return args, err
		}
		if r.start == start && r.skipped == nil {
			return nil, nil
		}
	}
}

// array reads a command that is sent as an array of bulk strings. If the command arrives in parts, array checks each
// part only once, and collects the arguments when the command is complete.
func (r *Reader) array() ([][]byte, error) {
	b, resumed := r.buf[r.start:r.end], r.left > 0
	if !resumed {
		if more, err := r.begin(b); !more {
			return nil, err
		}
	}
	first := len(r.args)
	for ; r.left > 0; r.left-- {
		length, header, err := bulkHeader(b[r.scanned:])
		from := r.scanned + header
		if r.need = from + length + 2; r.Guest && r.need > guestCommand {
			return nil, ProtocolError("unauthenticated bulk length")
		}
		if header == 0 || r.need > min(len(b), r.Limit) {
			if r.args = r.args[:first]; header > 0 && r.need > r.Limit {
				r.beginSkip(ErrTooLarge)
			}
			return nil, err
		}
		if b[r.need-2] != '\r' || b[r.need-1] != '\n' {
			return nil, ProtocolError("a bulk string is longer than announced")
		}
		if r.scanned = r.need; !resumed {
			r.args = append(r.args, b[from:from+length:from+length])
		}
	}
	if resumed && r.reserveArgs(b) {
		return r.array()
	}
	r.start, r.scanned, r.need = r.start+r.scanned, 0, 0
	if resumed {
		return nil, ErrNoMemory
	}
	return r.args[first:len(r.args):len(r.args)], nil
}

// begin parses the header of a command's array, and reports whether to read its arguments. It returns false if the
// header is incomplete or invalid, the array is empty, or the command is skipped.
func (r *Reader) begin(b []byte) (bool, error) {
	count, header, ok := number(b)
	switch {
	case !ok || count > math.MaxInt32:
		return false, ProtocolError("invalid multibulk length")
	case header == 0:
		return false, nil
	case count <= 0:
		r.start += header
		return false, nil
	case r.Guest && count > guestArgs:
		return false, ProtocolError("unauthenticated multibulk length")
	}
	if r.left, r.scanned = int(count), header; count > MaxArgs {
		r.beginSkip(ErrTooLarge)
	}
	return r.skipped == nil, nil
}

// reserveArgs allocates the argument list for the complete command in b. It returns false if the memory budget has no room.
func (r *Reader) reserveArgs(b []byte) bool {
	count, _, _ := number(b)
	if count > keptArgs {
		if !r.Memory.Take(int(count) * argSize) {
			return false
		}
		r.argsHeld += int(count) * argSize
		r.args = make([][]byte, 0, count)
	}
	return true
}

// bulkHeader parses the "$N" line before an argument. header is the line's size, or 0 if the line is incomplete.
func bulkHeader(b []byte) (length, header int, err error) {
	if len(b) == 0 {
		return 0, 0, nil
	}
	if b[0] != '$' {
		return 0, 0, ProtocolError("expected '$', got '" + string(b[:1]) + "'")
	}
	n, header, ok := number(b)
	if !ok || n < 0 || n > MaxBulk {
		return 0, 0, ProtocolError("invalid bulk length")
	}
	return int(n), header, nil
}

// number parses a line such as "$12\r\n". size is the line's length, or 0 if the line is incomplete.
func number(b []byte) (n int64, size int, ok bool) {
	sign, first := int64(1), 1
	if len(b) > 1 && b[1] == '-' {
		sign, first = -1, 2
	}
	for i := first; i < len(b); i++ {
		switch c := b[i]; {
		case c >= '0' && c <= '9' && i <= 18 && (i == first || n > 0):
			n = 10*n + int64(c-'0')
		case c != '\r' || i == first:
			return 0, 0, false
		case i+1 == len(b):
			return 0, 0, true
		default:
			return sign * n, i + 2, b[i+1] == '\n'
		}
	}
	return 0, 0, true
}

// Fill reads more input into the buffer with a single Read. Call it after Next has returned no command and no error.
func (r *Reader) Fill(from io.Reader) error {
	r.releaseArgs()
	rest, size := r.end-r.start, len(r.buf)
	switch {
	case size == 0:
		size = firstBuffer
	case size > keptBuffer && max(rest, r.need) < keptBuffer && r.skipped == nil:
		size = keptBuffer
	case r.end == size && size < keptBuffer:
		size = min(4*size, keptBuffer)
	case rest == size:
		size = min(4*size, max(2*size, r.need+firstBuffer), max(r.Limit, MaxLine)+maxHeader)
	}
	if !r.resize(size) {
		if r.left == 0 {
			return ErrNoMemory // an inline command cannot be skipped
		}
		r.beginSkip(ErrNoMemory)
		return nil
	}
	n, err := from.Read(r.buf[r.end:])
	if r.end += n; n > 0 {
		return nil
	}
	return err
}

// resize moves the unread bytes to the front of a buffer of the given size. It returns false if the memory budget has
// no room for a larger buffer.
func (r *Reader) resize(size int) bool {
	to := r.buf
	switch more := size - len(r.buf); {
	case more == 0 && r.start == 0:
		return true
	case more == 0:
	case size <= keptBuffer:
		r.Memory.Force(more)
		to = make([]byte, size)
	case r.Memory.Take(more):
		to = make([]byte, size)
	default:
		return false
	}
	r.buf, r.start, r.end = to, 0, copy(to, r.buf[r.start:r.end])
	return true
}

func (r *Reader) releaseArgs() {
	r.Memory.Give(r.argsHeld)
	if r.argsHeld = 0; cap(r.args) > keptArgs {
		r.args = nil
	}
	if len(r.buf) > keptBuffer { // old arguments would keep the large buffer alive after it is replaced
		clear(r.args[:cap(r.args)])
	}
	r.args = r.args[:0]
}

// Close returns the reader's memory to its account.
func (r *Reader) Close() {
	r.Memory.Give(len(r.buf) + r.argsHeld + r.keptHeld)
	*r = Reader{}
}
