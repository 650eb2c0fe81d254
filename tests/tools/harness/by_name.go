package harness

import (
	"fmt"
	"net/netip"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
)

// ClusterByName starts nodes whose Join is one name, or else the hosts' addresses. Each has a DNS of its own, in which
// the name lists all hosts.
func (s *Simulation) ClusterByName(count int, name string) (nodes []*SimNode, names []*Names) {
	var hosts []*simnet.Host
	var addrs []netip.Addr
	var join []string
	for range count {
		h := s.Host()
		hosts = append(hosts, h)
		addrs = append(addrs, netip.MustParseAddr(h.Addr()))
		join = append(join, h.Addr()+SimPort)
	}
	if name != "" {
		join = []string{name + SimPort}
	}
	for i, h := range hosts {
		dns := new(Names)
		dns.Set(addrs...)
		n := s.StartOn(h, fmt.Sprint("n", i+1), join, func(c *cluster.Config) { Env(c).Resolver = dns })
		s.Use(n)
		nodes, names = append(nodes, n), append(names, dns)
	}
	for _, n := range nodes {
		WaitActive(s.T, n.Node)
	}
	s.BackedUp(1)
	for _, n := range nodes {
		Eventually(s.T, "all members vote", func() bool { return n.Stats().Voters == count })
	}
	return nodes, names
}
