// Package crowd limits the connections of clients that have not proved yet that they are
// members. If there are too many, the client with the most loses one. So nobody can keep
// others out by holding many connections.
package crowd

import (
	"net"
	"net/netip"
	"slices"
)

// Crowd is a list of connections, the oldest first. It has no lock of its own.
type Crowd []*Place

// Place is the place of one connection.
type Place struct {
	conn net.Conn
	from netip.Prefix
}

// Enter gives a connection a place. If there are limit connections already, it closes the
// oldest one of the network that has the most.
func (c *Crowd) Enter(conn net.Conn, limit int) *Place {
	if len(*c) >= limit {
		out := c.oldestOfMost()
		c.Leave(out)
		_ = out.conn.Close() // its user gets an error
	}
	p := &Place{conn, networkOf(conn.RemoteAddr())}
	*c = append(*c, p)
	return p
}

// Leave frees a place, if it is taken.
func (c *Crowd) Leave(p *Place) {
	if i := slices.Index(*c, p); i >= 0 {
		*c = slices.Delete(*c, i, i+1)
	}
}

// Close closes all connections.
func (c *Crowd) Close() {
	for _, p := range *c {
		_ = p.conn.Close()
	}
}

func (c *Crowd) oldestOfMost() *Place {
	count := make(map[netip.Prefix]int)
	for _, p := range *c {
		count[p.from]++
	}
	return slices.MaxFunc(*c, func(a, b *Place) int { return count[a.from] - count[b.from] }) // the first of equals
}

// networkOf returns the address of an IPv4 client. For IPv6 it returns the first 64 bits,
// because a host can choose the rest.
func networkOf(a net.Addr) netip.Prefix {
	at, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Prefix{} // a network in memory
	}
	ip := at.Addr().Unmap().WithZone("")
	if ip.Is4() {
		return netip.PrefixFrom(ip, 32)
	}
	p, _ := ip.Prefix(64)
	return p
}
