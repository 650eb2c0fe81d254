package node

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/peercache/peercache/internal/config/address"
)

// advertised is where the other nodes reach this one. Port 0 means the port that it listens on.
type advertised struct {
	gossip, peer netip.AddrPort
	guessed      bool // no setting gives the host, so it was chosen automatically
}

// ParseAdvertise reads a Config.Advertise: "ip", "ip:gossip" or "ip:gossip,peer".
func ParseAdvertise(text string) (gossip, peer netip.AddrPort, err error) {
	first, peerText, hasPeer := strings.Cut(text, ",")
	first = strings.TrimSpace(first)
	gossip, err = netip.ParseAddrPort(first)
	if err != nil && !hasPeer {
		gossip, err = netip.ParseAddrPort(net.JoinHostPort(strings.Trim(first, "[]"), "0"))
	}
	var peerPort uint64
	if err == nil && hasPeer {
		peerPort, err = strconv.ParseUint(strings.TrimSpace(peerText), 10, 16)
	}
	host := gossip.Addr().Unmap()
	if err != nil || host.IsUnspecified() || host.IsMulticast() || host.Zone() != "" {
		return netip.AddrPort{}, netip.AddrPort{}, fmt.Errorf(`cluster: Advertise %q is not the IP address of one host: want "ip", "ip:gossipPort" or "ip:gossipPort,peerPort"`, text)
	}
	return netip.AddrPortFrom(host, gossip.Port()), netip.AddrPortFrom(host, uint16(peerPort)), nil
}

// advertised returns the addresses that Config.Advertise says, or their defaults.
func (c Config) advertised(ctx context.Context) (advertised, error) {
	if c.Advertise != "" {
		gossip, peer, err := ParseAdvertise(c.Advertise)
		return advertised{gossip: gossip, peer: peer}, err
	}
	peer := boundHost(c.Peer)
	if peer.IsLoopback() { // ignore it, because other hosts could reach it only through a proxy
		peer = netip.Addr{}
	}
	gossip := cmp.Or(boundHost(c.Bind), peer)
	guessed := !gossip.IsValid()
	if guessed {
		var err error
		if gossip, err = address.Choose(ctx, c.Env.Resolver, c.Join); err != nil {
			return advertised{}, fmt.Errorf("cluster: %w", err)
		}
	}
	return advertised{netip.AddrPortFrom(gossip, 0), netip.AddrPortFrom(cmp.Or(peer, gossip), 0), guessed}, nil
}

// boundHost returns the IP address of a host:port to listen on. The result is invalid for a wildcard or a bad address.
func boundHost(listen string) netip.Addr {
	a, err := net.ResolveTCPAddr("tcp", listen)
	if err != nil || a.IP.IsUnspecified() {
		return netip.Addr{}
	}
	return a.AddrPort().Addr().Unmap()
}

// peerAddr returns the advertised address of the listener for other nodes' requests.
func (a advertised) peerAddr(ln net.Listener) string {
	if a.peer.Port() != 0 {
		return a.peer.String()
	}
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	return net.JoinHostPort(a.peer.Addr().String(), port)
}
