package gossip

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// listen accepts connections on loopback until the test ends, and calls f for each.
func listen(t *testing.T, f func(net.Conn)) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { // ended by the cleanup
		defer close(ended)
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			defer c.Close()
			f(c)
		}
	}()
	t.Cleanup(func() {
		_ = ln.Close()
		<-ended
	})
	return ln.Addr().String()
}

// Seeds returns the outcome for each entry of Join.
func TestSeeds(t *testing.T) {
	t.Parallel()
	member := start(t, Config{ID: "member", Keys: [][]byte{key(1)}})
	stranger := start(t, Config{ID: "stranger", Keys: [][]byte{key(2)}})
	dns := &names{known: map[string][]netip.Addr{"cache.local": {netip.MustParseAddr("127.0.0.1")}}}
	want := []struct {
		entry, says string
		mayRun      bool
	}{
		{testutil.Loopback(testutil.FreePort(t)), " refused", false},
		{listen(t, func(net.Conn) {}), ": it accepted the connection but did not answer in time (it is paused or busy, or this is another port than Bind)", true},
		{listen(t, func(c net.Conn) { _ = c.Close() }), ": it accepted the connection and closed it without an answer (is this the gossip port, Bind?)", true},
		{listen(t, func(c net.Conn) { _, _ = c.Write([]byte("HTTP/1.1 400 Bad Request")) }), ": it does not speak this protocol (is this the gossip port, Bind?)", true},
		{stranger.Addr(), "it has another secret", true},
		{"no.such.name", "lookup no.such.name: no such host", false},
		{"cache.local:" + member.Addr()[strings.LastIndex(member.Addr(), ":")+1:], " (" + member.Addr() + "): it answered", false},
	}
	cfg := Config{ID: "joins", Keys: [][]byte{key(1)}, Resolver: dns}
	for _, w := range want {
		cfg.Join = append(cfg.Join, w.entry)
	}
	p := start(t, cfg)
	for _, s := range p.Seeds() {
		if s.Tried && s.Addr == "" && s.Err == nil {
			t.Errorf("%+v was tried nowhere", s)
		}
	}
	until(t, "all are tried", func() bool {
		for _, s := range p.Seeds() {
			if !s.Tried {
				return false
			}
		}
		return true
	})
	got := p.Seeds()
	if len(got) != len(want) {
		t.Fatalf("%d outcomes: %v", len(got), got)
	}
	for i, w := range want {
		s := got[i]
		if s.Entry != w.entry || s.MayRun != w.mayRun || !strings.Contains(s.String(), w.says) {
			t.Errorf("%v, may run %v, want %q and %v", s, s.MayRun, w.says, w.mayRun)
		}
	}
}

// Seeds says if an entry leads to the node itself.
func TestSeedsOneself(t *testing.T) {
	t.Parallel()
	h := newNetwork(t).host(0)
	p := start(t, Config{ID: "a", Transport: h.open, Join: []string{h.addr.String()}})
	until(t, "it has looked", func() bool { return p.Seeds()[0].Tried })
	if s := p.Seeds()[0]; !s.Self || s.MayRun || s.Err != nil {
		t.Errorf("%+v", s)
	}
}

// Dual-stack DNS has two addresses for each node, and a node advertises only one.
func TestListingHasOnlyTheOwnFamily(t *testing.T) {
	const own4, other4, own6, other6 = "192.0.2.1:7946", "192.0.2.2:7946", "[2001:db8::1]:7946", "[2001:db8::2]:7946"
	both := []Seed{{Addr: own4, Self: true}, {Addr: other4}, {Addr: own6, Self: true}, {Addr: other6}}
	for name, c := range map[string]struct {
		addr        string
		found       []Seed
		now, lately []string
		whole       bool
	}{
		"IPv4":                      {own4, both, []string{other4}, []string{own4, other4}, true},
		"IPv6":                      {own6, both, []string{other6}, []string{own6, other6}, true},
		"the A records are missing": {own4, both[2:], nil, nil, false},
	} {
		s := &seed{outcomes: c.found}
		s.noteListed()
		g := &Gossip{seeds: []*seed{s}}
		g.addr.Store(&c.addr)
		l := g.Listing()
		now, lately := slices.Sorted(maps.Keys(l.Now)), slices.Sorted(maps.Keys(l.Lately))
		if !slices.Equal(now, c.now) || !slices.Equal(lately, c.lately) || l.Whole != c.whole {
			t.Errorf("%s: the listing is %+v", name, l)
		}
	}
}
