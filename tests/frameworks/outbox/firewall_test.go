//go:build unix

package outbox_test

import (
	"context"
	"log"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// firewall keeps one node from reaching some addresses. It works inside the process, so the test needs no privileges.
type firewall struct {
	memberlist.Transport
	blocked atomic.Pointer[[]string]
}

func newFirewall(config *cluster.Config) *firewall {
	f := new(firewall)
	harness.Env(config).Dial = f.dial
	harness.Env(config).Transport = func(bind string) (_ memberlist.Transport, err error) {
		own := netip.MustParseAddrPort(bind)
		f.Transport, err = memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{own.Addr().String()}, BindPort: int(own.Port()), Logger: log.Default(),
		})
		return f, err
	}
	return f
}

func (f *firewall) block(addresses []string) { f.blocked.Store(&addresses) }

func (f *firewall) blocks(address string) bool { return slices.Contains(*f.blocked.Load(), address) }

func (f *firewall) WriteTo(packet []byte, address string) (time.Time, error) {
	if f.blocks(address) {
		return time.Now(), nil
	}
	return f.Transport.WriteTo(packet, address)
}

func (f *firewall) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return f.dial(ctx, "tcp", address)
}

func (f *firewall) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if f.blocks(address) {
		return nil, os.ErrDeadlineExceeded
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return guardedConn{conn, f}, nil
}

// guardedConn breaks with its first write to a blocked address.
type guardedConn struct {
	net.Conn
	firewall *firewall
}

func (c guardedConn) Write(b []byte) (int, error) {
	if c.firewall.blocks(c.RemoteAddr().String()) {
		_ = c.Close()
	}
	return c.Conn.Write(b)
}
