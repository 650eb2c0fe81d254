// Package address finds the address that a node advertises, reads lists of addresses as people
// write them, and knows the socket errors of each system.
package address

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/peercache/peercache/internal/base/bools"
)

// A Resolver finds the addresses of a name. *net.Resolver is one.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

const resolveFor = 2 * time.Second

// Choose returns the address of this host that other nodes are most likely to reach. join has the
// entries of Config.Join. Apart from looking up their names, it sends no packet.
func Choose(ctx context.Context, r Resolver, join []string) (netip.Addr, error) {
	own, err := interfaces()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("no address to advertise: set Advertise: %w", err)
	}
	return host{own, sourceFor}.choose(resolve(ctx, r, join))
}

// ChooseFor is like Choose for seeds that are already resolved. The result is invalid if the host has no usable address.
func ChooseFor(seeds []netip.Addr) netip.Addr {
	own, _ := interfaces()
	seeds = slices.Clone(seeds)
	slices.SortStableFunc(seeds, func(a, b netip.Addr) int { return bools.Compare(a.Is6(), b.Is6()) })
	chosen, _ := host{own, sourceFor}.choose(seeds)
	return chosen
}

// host describes this machine's addresses and routes, from which the advertised address is chosen.
type host struct {
	own []local
	// source returns the local address from which the host would send to a destination. It is invalid without a route.
	source func(to netip.Addr) netip.Addr
}

// local is an address of an interface that is up.
type local struct {
	addr netip.Addr
	// internal means that the interface is loopback, or serves this host's containers or virtual machines. Other hosts
	// often have the same address, so it is a poor one to advertise.
	internal bool
}

// elsewhere are destinations for finding the default route. They are reserved for documentation, so no other route matches.
var elsewhere = []netip.Addr{netip.MustParseAddr("203.0.113.254"), netip.MustParseAddr("2001:db8:ffff::fe")}

// choose returns the address to advertise. It prefers, in this order:
//
//  1. the source address of the route to a seed on another host;
//  2. an own address that is a seed, because the other nodes probably have the same seeds;
//  3. the source address of the default route, if it is private;
//  4. another private address, because a firewall usually keeps a cluster off the public one;
//  5. the source address of the default route;
//  6. any other address.
//
// An address of an internal interface is taken only for a seed behind it, or if there is no other.
func (h host) choose(seeds []netip.Addr) (netip.Addr, error) {
	var toSeeds, named, byDefault, all []netip.Addr
	for _, l := range h.own {
		all = append(all, l.addr)
	}
	for _, s := range seeds {
		if slices.Contains(all, s) {
			named = append(named, s)
		} else if from := h.source(s); from.IsGlobalUnicast() || from.Is4() && from.IsLinkLocalUnicast() && s.IsLinkLocalUnicast() {
			toSeeds = append(toSeeds, from)
		}
	}
	if len(toSeeds) > 0 {
		return toSeeds[max(slices.IndexFunc(toSeeds, h.external), 0)], nil
	}
	for _, to := range elsewhere {
		byDefault = append(byDefault, h.source(to))
	}
	public := func(a netip.Addr) bool { return !a.IsPrivate() }
	rest := slices.Concat(byDefault, all)
	slices.SortStableFunc(rest, func(a, b netip.Addr) int { return bools.Compare(public(a), public(b)) })
	list := slices.DeleteFunc(slices.Concat(named, rest), func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
	if len(list) == 0 {
		return netip.Addr{}, errors.New("no address to advertise: this host has only loopback and link-local ones: set Advertise")
	}
	return list[max(slices.IndexFunc(list, h.external), 0)], nil
}

func (h host) external(a netip.Addr) bool { return !slices.Contains(h.own, local{a, true}) }

// internalNames are the name prefixes of network interfaces that serve only this host's containers or virtual machines.
var internalNames = []string{
	"docker", "br-", "podman", "cni", "nerdctl", "virbr", "lxcbr", "lxdbr", "incusbr", "vboxnet", "vmnet", "bridge1",
	"flannel", "cilium_", "tunl", "vxlan.calico", "weave", "kube-", "nodelocaldns", "vEthernet (WSL", "vEthernet (Default", "vEthernet (nat",
}

// interfaces lists the addresses of the interfaces that are up, IPv4 first.
func interfaces() ([]local, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var list []local
	for _, i := range all {
		addrs, err := i.Addrs()
		if err != nil || i.Flags&net.FlagUp == 0 { // the interface may have been removed since it was listed
			continue
		}
		internal := i.Flags&net.FlagLoopback != 0 ||
			slices.ContainsFunc(internalNames, func(start string) bool { return strings.HasPrefix(i.Name, start) })
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				list = append(list, local{p.Addr(), internal})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b local) int { return bools.Compare(a.addr.Is6(), b.addr.Is6()) })
	return list, nil
}

// sourceFor returns the local address that the routing table selects for a destination, or an invalid one without a route.
// It connects a UDP socket, which sends no packet.
func sourceFor(to netip.Addr) netip.Addr {
	const anyPort = 7946
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, anyPort)))
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// resolve returns the addresses of the entries, IPv4 first. It leaves out a name that has none yet.
func resolve(ctx context.Context, r Resolver, join []string) []netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, resolveFor)
	defer cancel()
	found := make([][]netip.Addr, len(join))
	var lookups sync.WaitGroup
	for i, entry := range join {
		if strings.Contains(entry, "+") { // an entry like "dnssrv+name"; package gossip resolves it, and then chooses again
			continue
		}
		name, _, err := net.SplitHostPort(entry)
		if err != nil {
			name = strings.Trim(entry, "[]")
		}
		if a, err := netip.ParseAddr(name); err == nil {
			found[i] = []netip.Addr{a}
			continue
		}
		lookups.Go(func() { found[i], _ = cmp.Or[Resolver](r, net.DefaultResolver).LookupNetIP(ctx, "ip", name) }) // ends with ctx
	}
	lookups.Wait()
	list := slices.Concat(found...)
	for i := range list {
		list[i] = list[i].Unmap()
	}
	slices.SortStableFunc(list, func(a, b netip.Addr) int { return bools.Compare(a.Is6(), b.Is6()) })
	return list
}

// IsOwn reports whether an interface of this host has the address.
func IsOwn(a netip.Addr) bool {
	own, _ := interfaces()
	return slices.ContainsFunc(own, func(l local) bool { return l.addr == a })
}

// Split returns the entries of a list, each by itself. It splits at commas and white space, and
// drops empty entries.
func Split(list []string) []string {
	return strings.FieldsFunc(strings.Join(list, ","), func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// ErrNoHostName is the cause of a failed lookup that can never succeed.
var ErrNoHostName = errors.New("it has characters that no host name has (is it an unexpanded variable?)")

// NotInHostNames is punctuation that no host name has. An entry of Join with other punctuation is refused.
const NotInHostNames = "!$&()*+<=>^`{|}~"

// MayBeHostName reports whether a name has none of the characters in NotInHostNames. It accepts all non-ASCII characters,
// because some resolvers take international names.
func MayBeHostName(name string) bool {
	return !strings.ContainsAny(name, NotInHostNames)
}
