package wire

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/socket"
)

// maxSealed limits what TLS may send by itself.
const maxSealed = 1 << 20

// sink writes chunks to the socket, through TLS if there is one. Only the goroutine that has
// the right to write uses it, but any may close nc.
type sink struct {
	nc   net.Conn
	tls  *tls.Conn // nil without encryption
	seal *sealed
	raw  *socket.Direct // nil if the socket has none

	ready []byte // for the socket
	err   error  // of TLS
}

// load takes the next chunk.
func (s *sink) load(chunk []byte) {
	if s.ready = chunk; s.tls != nil {
		_, s.err = s.tls.Write(chunk) // writes to seal, so it does not block
		s.ready = s.seal.take()
	}
}

// try writes as much as the socket takes at once. It reports whether that was all.
func (s *sink) try() (done bool, err error) {
	for err = s.err; err == nil && len(s.ready) > 0 && s.raw != nil; {
		var n int
		if n, err = s.raw.Some(s.ready); n == 0 {
			break
		}
		s.ready = s.ready[n:]
	}
	return len(s.ready) == 0, err
}

// write writes what is left of the chunk, and waits if it must.
func (s *sink) write() error {
	if done, err := s.try(); done || err != nil {
		return err // setting a deadline costs more than trying
	}
	if err := s.nc.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	if _, err := s.nc.Write(s.ready); err != nil {
		return err
	}
	s.ready = nil
	// Otherwise the deadline would apply to try too.
	return s.nc.SetWriteDeadline(time.Time{})
}

// sealed stands between TLS and the socket. After the handshake it collects what TLS writes.
// So encrypting never waits for the peer, and many records leave in one system call.
type sealed struct {
	net.Conn
	from io.Reader // the socket

	mu      sync.Mutex // guards what follows, because TLS may write while it reads
	keeping bool
	kept    []byte
	given   []byte // what take returned last
}

var errSealed = errors.New("wire: the peer makes TLS send too much")

func (s *sealed) keep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keeping = true
}

// Read implements net.Conn, for TLS.
func (s *sealed) Read(b []byte) (int, error) { return s.from.Read(b) }

// Write implements net.Conn, for TLS.
func (s *sealed) Write(b []byte) (int, error) {
	s.mu.Lock()
	if !s.keeping {
		s.mu.Unlock()
		return s.Conn.Write(b)
	}
	defer s.mu.Unlock()
	if len(s.kept)+len(b) > maxSealed {
		return 0, errSealed
	}
	s.kept = append(s.kept, b...)
	return len(b), nil
}

// take returns what was collected. It is valid until the next call.
func (s *sealed) take() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept, s.given = s.given[:0], s.kept
	return s.given
}
