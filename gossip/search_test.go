package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// names is a Resolver.
type names struct {
	mu    sync.Mutex // guards known
	known map[string][]netip.Addr
}

func (n *names) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if a := n.known[host]; a != nil {
		return a, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func (n *names) set(host string, addrs ...netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.known[host] = addrs
}

// A name that does not resolve at first is tried again. Addresses that are dead, silent or
// this node's own do no harm.
func TestJoinByName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		dns := &names{known: make(map[string][]netip.Addr)}
		cfg := Config{Join: []string{"cache.local", "10.9.9.9:1"}, Resolver: dns}
		cfg.ID, cfg.Transport = "a", net.host(0).open
		a := start(t, cfg)
		cfg.ID, cfg.Transport = "b", net.host(1).open
		b := start(t, cfg)
		net.setCut(func(_, to string) bool { return strings.HasPrefix(to, "10.0.9.") })
		time.Sleep(time.Minute)
		if got := a.ids() + b.ids(); got != "" {
			t.Fatalf("they met without a name: %q", got)
		}
		var all []netip.Addr
		for i := range 3 {
			all = append(all, net.host(i+2250).addr.Addr(), netip.MustParseAddr(fmt.Sprintf("10.0.7.%d", i+1)))
		}
		all = append(all, netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2"))
		dns.set("cache.local", all...)
		time.Sleep(longestPause + 5*time.Second)
		if a.ids() != "b" || b.ids() != "a" {
			t.Errorf("members %q and %q", a.ids(), b.ids())
		}
	})
}

// An entry is sought until it has led to another node once. The node's own address is not
// sought.
func TestSought(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		dns := &names{known: make(map[string][]netip.Addr)}
		dns.set("alone.local", netip.MustParseAddr("10.0.0.1"))
		dns.set("others.local", netip.MustParseAddr("10.0.0.2"))
		hosts := []*host{net.host(0), net.host(1)}
		cfg := func(i int, join ...string) Config {
			return Config{ID: fmt.Sprint("n", i), Transport: hosts[i].open, Join: join, Resolver: dns}
		}
		nobody := start(t, Config{ID: "x", Transport: net.host(9).open})
		a := start(t, cfg(0, hosts[0].addr.String(), "others.local"))
		name := start(t, Config{ID: "y", Transport: net.host(8).open, Join: []string{"alone.local", "no.such.name"}, Resolver: dns})
		time.Sleep(time.Minute)
		if nobody.Sought() || !a.Sought() || !name.Sought() {
			t.Errorf("sought: %v with an empty Join, want false; %v and %v with a name that leads to no other node, want true", nobody.Sought(), a.Sought(), name.Sought())
		}
		b := start(t, cfg(1, hosts[0].addr.String(), hosts[1].addr.String()))
		time.Sleep(time.Minute)
		if a.Sought() || b.Sought() {
			t.Errorf("sought: %v and %v, though all entries were found", a.Sought(), b.Sought())
		}
		_ = b.Close()
		time.Sleep(time.Minute)
		if a.Sought() {
			t.Error("what was found is sought again")
		}
	})
}

// A node that has members still finds new ones behind a name.
func TestNameGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newNetwork(t)
		dns := &names{known: make(map[string][]netip.Addr)}
		dns.set("cache.local", netip.MustParseAddr("10.0.0.1"))
		a := start(t, Config{ID: "a", Transport: net.host(0).open})
		b := start(t, Config{ID: "b", Transport: net.host(1).open, Join: []string{"cache.local"}, Resolver: dns})
		meet(t, a, b)
		time.Sleep(4 * longestPause) // the pauses have stopped growing
		if slow.IsLong() {
			time.Sleep(time.Hour)
		}
		c := start(t, Config{ID: "c", Transport: net.host(2).open})
		dns.set("cache.local", netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.3"))
		meet(t, a, b, c)
	})
}
