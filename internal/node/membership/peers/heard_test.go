//go:build long

package peers

import (
	"net"
	"testing"

	"github.com/peercache/peercache/internal/wire"
)

// A silent connection ends on a beat, so the failure detector may look before the peer has dropped it.
func TestEndOfAConnectionIsNoSignOfLife(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ignore := func(*wire.Conn, wire.Request) {}
	server, err := wire.Serve(ln, wire.Config{}, ignore)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	c, err := wire.Dial(t.Context(), ln.Addr().String(), wire.Config{}, ignore)
	if err != nil {
		t.Fatal(err)
	}
	var p Peer
	p.conn.Store(c)
	p.Heard()
	c.Close()
	if p.Heard() {
		t.Error("the member counts as heard")
	}
}
