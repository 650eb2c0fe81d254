//go:build unix

package socket

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// eachNetwork runs a test with both ends of a TCP connection, and of a Unix socket.
func eachNetwork(t *testing.T, test func(t *testing.T, a, b net.Conn)) {
	for network, addr := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		t.Run(network, func(t *testing.T) {
			l, err := net.Listen(network, addr)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			a, err := net.Dial(network, l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer a.Close()
			b, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer b.Close()
			test(t, a, b)
		})
	}
}

func TestEndedOnlyAfterTheLastByte(t *testing.T) {
	eachNetwork(t, func(t *testing.T, a, b net.Conn) {
		r := NewReader(b)
		if r.Ended() {
			t.Error("an open connection has ended")
		}
		_, _ = a.Write([]byte("x"))
		_ = a.Close()
		if r.Ended() {
			t.Error("it has ended with a byte left")
		}
		if got, err := io.ReadAll(r); string(got) != "x" || err != nil || !r.Ended() {
			t.Errorf("read %q, %v; ended: %v", got, err, r.Ended())
		}
	})
}

func TestWriterNeverWaits(t *testing.T) {
	eachNetwork(t, func(t *testing.T, a, b net.Conn) {
		w, chunk := NewWriter(a), bytes.Repeat([]byte("0123456"), maxCall)
		var sent []byte
		for n, err := w.Some(chunk); n > 0 || err != nil; n, err = w.Some(chunk) {
			if sent = append(sent, chunk[:n]...); err != nil {
				t.Fatal(err)
			}
		}
		_ = a.Close()
		if got, err := io.ReadAll(NewReader(b)); err != nil || len(got) == 0 || !bytes.Equal(got, sent) {
			t.Errorf("%d of %d bytes have arrived, error %v", len(got), len(sent), err)
		}
	})
}

func TestReadEndsWithADeadlineAndWithClose(t *testing.T) {
	eachNetwork(t, func(t *testing.T, a, b net.Conn) {
		_ = a.SetReadDeadline(time.Now().Add(time.Millisecond))
		if _, err := NewReader(a).Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after the deadline: %v", err)
		}
		r := NewReader(b)
		go b.Close()
		if _, err := r.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

func TestWrappedSocketKeepsItsOwnMethods(t *testing.T) {
	wrapped := struct{ *net.TCPConn }{new(net.TCPConn)}
	if NewReader(wrapped) != nil || NewWriter(wrapped) != nil {
		t.Error("a Direct would bypass the wrapper")
	}
}
