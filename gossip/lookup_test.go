package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// services is a Resolver with SRV records. It fails for names that begin with "broken".
type services struct {
	names
	records map[string][]*net.SRV
}

func (s *services) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	if strings.HasPrefix(host, "broken") {
		return nil, &net.DNSError{Err: "server misbehaving", Name: host}
	}
	return s.names.LookupNetIP(ctx, network, host)
}

func (s *services) LookupSRV(_ context.Context, service, proto, name string) (string, []*net.SRV, error) {
	if strings.HasPrefix(name, "broken") {
		return "", nil, &net.DNSError{Err: "server misbehaving", Name: name}
	}
	if list, ok := s.records[service+proto+name]; ok {
		return name, list, nil
	}
	return "", nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

func someServices() *services {
	dns := &services{names: names{known: make(map[string][]netip.Addr)}, records: map[string][]*net.SRV{
		"_gossip._tcp.shop": {{Target: "a.", Port: 1}, {Target: "a.", Port: 2}, {Target: "a.", Port: 2}, {Target: "b.", Port: 3}},
		"stale":             {{Target: "gone.", Port: 1}, {Target: "a.", Port: 2}},
		"partly":            {{Target: "broken.", Port: 1}, {Target: "a.", Port: 2}},
		"none":              {{Target: "."}},
	}}
	dns.set("a.", netip.MustParseAddr("10.0.0.1"))
	dns.set("b.", netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("fd00::2"))
	return dns
}

// lookUpOnly returns what the only seed of cfg leads to: addresses, "absent", and "doubt" if members may run unseen.
func lookUpOnly(t *testing.T, cfg Config) string {
	t.Helper()
	cfg.ID, cfg.Resolver = "a", someServices()
	set, err := cfg.check()
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, s := range set.seeds[0].lookUp(t.Context(), &set, "10.0.0.9:9") {
		switch {
		case s.Entry != set.seeds[0].text || s.Tried != (s.Addr == "") || s.Tried != (s.Err != nil):
			t.Errorf("the outcome is %+v", s)
		case s.MayRun:
			found = append(found, "doubt")
		case s.Tried:
			found = append(found, "absent")
		default:
			found = append(found, s.Addr)
		}
	}
	slices.Sort(found)
	return strings.Join(found, " ")
}

func TestLookUpSRV(t *testing.T) {
	const all = "10.0.0.1:1 10.0.0.1:2 10.0.0.2:3 [fd00::2]:3"
	for entry, want := range map[string]string{
		"dnssrv+_gossip._tcp.shop":    all,
		"dnssrvnoa+_gossip._tcp.shop": all,
		"DNSSRV+_gossip._tcp.shop":    all,
		"dnssrv+_gossip._tcp.shop:7":  "10.0.0.1:7 10.0.0.2:7 [fd00::2]:7",
		"dns+a.:7":                    "10.0.0.1:7",
		"dnssrv+stale":                "10.0.0.1:2 absent",
		"dnssrv+partly":               "10.0.0.1:2 doubt",
		"dnssrv+none":                 "absent",
		"dnssrv+unknown":              "absent",
		"dnssrv+broken":               "doubt",
	} {
		if got := lookUpOnly(t, Config{Join: []string{entry}}); got != want {
			t.Errorf("%s leads to %q, want %q", entry, got, want)
		}
	}
}

func TestBadSRVEntries(t *testing.T) {
	for _, entry := range []string{"dnssrv+", "dnssrv+10.0.0.1", "dnssrv+shop:http", "dnssrv+http://shop"} {
		if _, err := (Config{ID: "a", Join: []string{entry}}).check(); !strings.Contains(fmt.Sprint(err), entry) {
			t.Errorf("%s: %v", entry, err)
		}
	}
	if _, err := (Config{ID: "a", Join: []string{"dnssrv+shop"}, Resolver: new(names)}).check(); !strings.Contains(fmt.Sprint(err), "LookupSRV") {
		t.Errorf("with a Resolver that has no SRV records: %v", err)
	}
}

func TestLookUpThroughDiscover(t *testing.T) {
	for _, c := range []struct {
		list []string
		err  error
		want string
	}{
		{[]string{"10.0.0.5", " 10.0.0.5:7946, a.:4", "", "dnssrv+stale"}, nil, "10.0.0.1:2 10.0.0.1:4 10.0.0.5:7946 absent"},
		{nil, nil, "absent"},
		{nil, errors.New("the database is down"), "doubt"},
		{nil, &net.DNSError{Err: "no such host", Name: "database", IsNotFound: true}, "doubt"},
		{[]string{"10.0.0.5"}, errors.New("only the first page"), "10.0.0.5:7946 doubt"},
		{[]string{"10.0.0.5", "http://10.0.0.6"}, nil, "10.0.0.5:7946 doubt"},
	} {
		got := lookUpOnly(t, Config{Discover: func(_ context.Context, self string) ([]string, error) {
			if self != "10.0.0.9:9" {
				t.Errorf("the own address is %q", self)
			}
			return c.list, c.err
		}})
		if got != c.want {
			t.Errorf("%q and %v lead to %q, want %q", c.list, c.err, got, c.want)
		}
	}
}
