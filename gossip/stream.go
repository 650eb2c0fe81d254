package gossip

import (
	"bytes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/crowd"
)

// These limit the connections and memory that peers can tie up.
const (
	maxStrangers   = 128      // incoming streams from which no message has begun
	maxStreams     = 127      // other incoming ones: memberlist refuses the 128th state exchange
	maxStreamBytes = 64 << 20 // of messages, in all streams together
)

var errStreamBytes = errors.New("the messages in all streams are too large together")

// stream is a connection as memberlist sees it. memberlist reads the other end's message from
// it, and each Write sends one message.
type stream struct {
	net.Conn
	t       *transport
	id      *identity   // of this node when the stream began
	addr    string      // as ask knows it; empty if the other end opened the stream
	release func() bool // unregisters the callback that closes the stream when id ends
	ended   sync.Once

	out, in sealer
	msg     *bytes.Reader // nil until the other end's message is here
	joins   bool          // that message is an exchange of state, and no survey

	place *crowd.Place // guarded by t.mu; nil if this node opened the stream
	held  int          // bytes of the message, guarded by t.mu
}

// receive reads the other end's message and checks it.
func (s *stream) receive() error {
	msg, err := s.in.readMessage(s.Conn, s.reserve)
	if err == nil {
		err = s.id.ctx.Err() // its keys may have been removed meanwhile
	}
	if err == nil {
		err = checkStream(msg, s.place != nil)
	}
	if err == nil {
		s.msg, s.joins = bytes.NewReader(msg), msg[0] == msgPushPull && !bytes.Equal(msg, emptyState)
		if msg[0] == msgPing { // probes go to the advertised address
			s.t.reached.Store(true)
		}
	}
	return err
}

// reserve is called before each part of a message is read. The first call means that the
// length of the message was encrypted with a valid key, so the other end is a member.
func (s *stream) reserve(n int) error {
	t := s.t
	t.mu.Lock()
	defer t.mu.Unlock()
	if s.place != nil && s.held == 0 {
		_ = s.SetDeadline(time.Now().Add(streamFor))
		t.strangers.Leave(s.place)
		s.place = t.members.Enter(s.Conn, maxStreams)
	}
	if t.bytes+n > maxStreamBytes {
		return errStreamBytes
	}
	s.held += n
	t.bytes += n
	return nil
}

// Read reads the other end's message.
func (s *stream) Read(b []byte) (int, error) {
	if s.msg == nil {
		if err := s.receive(); err != nil {
			s.t.asks.CompareAndSwap(s.addr, nil, err)
			return 0, err
		}
	}
	return s.msg.Read(b)
}

// Write sends b as one message.
func (s *stream) Write(b []byte) (int, error) {
	err := s.out.writeMessage(s.Conn, b)
	if err != nil {
		s.t.asks.CompareAndSwap(s.addr, nil, err)
	}
	return len(b), err
}

// Close ends the stream.
func (s *stream) Close() error {
	s.ended.Do(func() {
		s.release()
		t := s.t
		t.mu.Lock()
		defer t.mu.Unlock()
		t.bytes -= s.held
		t.strangers.Leave(s.place)
		t.members.Leave(s.place)
		t.life.Exit()
	})
	return s.Conn.Close()
}

// A message on a stream follows its length. The two are encrypted separately. So a node buffers no
// message from a sender that has no key.
const (
	maxMessage = 20 << 20 // memberlist's own limit
	firstPart  = 512      // bytes that are read at first
	lengthLen  = 4
)

var errDamaged = errors.New("gossip: a stream is damaged")

// sealer encrypts or decrypts what one side of a stream sends.
type sealer struct {
	key    cipher.AEAD
	stream []byte // the random names of both sides
	count  uint64 // of what was sent
	// introduced: both sides have a History, so introductions come before the messages.
	introduced bool
}

// sealers returns a sealer for each direction of a stream, the opener's first.
func sealers(key cipher.AEAD, opener, answerer greeting) (there, back sealer) {
	stream := slices.Concat(opener.random(), answerer.random())
	both := opener.random()[0] == introduces && answerer.random()[0] == introduces
	return sealer{key, stream, 0, both}, sealer{key, stream, 1 << 63, both}
}

// next returns the associated data of the next part, which is unique to its stream and position.
func (s *sealer) next() []byte {
	s.count++
	return binary.BigEndian.AppendUint64(slices.Clip(s.stream), s.count)
}

// seal appends b encrypted.
func (s *sealer) seal(to, b []byte) []byte { return s.key.Seal(to, nil, b, s.next()) }

// read reads n bytes that were encrypted. It calls reserve before each part. A part is not
// larger than all before it, so an announcement alone costs little.
func (s *sealer) read(r io.Reader, n int, reserve func(int) error) ([]byte, error) {
	var b []byte
	for left := n + sealedLen; left > 0; left = n + sealedLen - len(b) {
		part := min(left, max(len(b), firstPart))
		if err := reserve(part); err != nil {
			return nil, err
		}
		b = append(b, make([]byte, part)...)
		if _, err := io.ReadFull(r, b[len(b)-part:]); err != nil {
			return nil, err
		}
	}
	plain, err := s.key.Open(b[:0], nil, b, s.next())
	if err != nil {
		return nil, fmt.Errorf("%w: it cannot be decrypted", errDamaged)
	}
	return plain, nil
}

// writeMessage sends b.
func (s *sealer) writeMessage(w io.Writer, b []byte) error {
	length := s.seal(nil, binary.BigEndian.AppendUint32(nil, uint32(len(b))))
	_, err := w.Write(s.seal(length, b))
	return err
}

// readMessage reads a message. See read for reserve.
func (s *sealer) readMessage(r io.Reader, reserve func(int) error) ([]byte, error) {
	length, err := s.read(r, lengthLen, func(int) error { return nil })
	if err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length)
	if n > maxMessage {
		return nil, fmt.Errorf("%w: a message of %d bytes is over the limit of %d", errDamaged, n, maxMessage)
	}
	return s.read(r, int(n), reserve)
}
