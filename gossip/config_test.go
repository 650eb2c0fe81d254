package gossip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/config/address"
)

func TestStartRefuses(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for want, cfg := range map[string]Config{
		"ID":                                      {},
		"ID has 256 bytes":                        {ID: strings.Repeat("x", 256)},
		"metadata of 513 bytes":                   {ID: "a", Meta: make([]byte, 513)},
		"Label of 256 bytes":                      {ID: "a", Label: strings.Repeat("x", 256)},
		"key 2 has 16 bytes":                      {ID: "a", Keys: [][]byte{key(1), key(2)[:16]}},
		`Join entry "x:y"`:                        {ID: "a", Join: []string{"ok", "x:y"}},
		`Bind nonsense: `:                         {ID: "a", Bind: "nonsense"},
		`99999: invalid port`:                     {ID: "a", Bind: "127.0.0.1:99999"},
		`Advertise "host" is not the IP address`:  {ID: "a", Advertise: "host"},
		`Advertise "0.0.0.0" is not the IP addr`:  {ID: "a", Advertise: "0.0.0.0"},
		"Bind " + taken.Addr().String() + ": ":    {ID: "a", Bind: taken.Addr().String()},
		udp.LocalAddr().String() + ": bind: addr": {ID: "a", Bind: udp.LocalAddr().String()},
		"192.0.2.1":                               {ID: "a", Bind: "192.0.2.1:0"},
	} {
		g, err := Start(cfg)
		if err == nil {
			_ = g.Close()
			t.Errorf("want an error with %q", want)
		} else if !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "gossip: ") {
			t.Errorf("%v does not say %q", err, want)
		}
	}
}

// unfit is a transport without an address.
type unfit struct{ *host }

func (unfit) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return nil, 0, errors.New("no address")
}

func TestFailedStartLetsGoOfTheTransport(t *testing.T) {
	h := newNetwork(t).host(0)
	if _, err := Start(Config{ID: "a", Transport: func(string) (memberlist.Transport, error) { return unfit{h}, nil }}); err == nil || !h.gone {
		t.Errorf("%v, closed %v", err, h.gone)
	}
	if _, err := Start(Config{Transport: func(string) (memberlist.Transport, error) {
		t.Error("with a wrong Config it opens one")
		return nil, errors.New("none")
	}}); err == nil {
		t.Error("it starts")
	}
}

func TestBindByNameAndAdvertise(t *testing.T) {
	t.Parallel()
	a := start(t, Config{ID: "a", Bind: "localhost:0"})
	if !strings.HasPrefix(a.Addr(), "127.0.0.1:") {
		t.Errorf("it is at %s", a.Addr())
	}
	b := start(t, Config{ID: "b", Bind: "0.0.0.0:0", Advertise: "127.0.0.1", Join: []string{a.Addr()}})
	meet(t, a, b)
	if got := a.Members()[0].Addr; got != b.Addr() || !strings.HasPrefix(got, "127.0.0.1:") {
		t.Errorf("b is at %s, and says %s", got, b.Addr())
	}
	c := start(t, Config{ID: "c", Bind: "[::1]:0", Advertise: "::1"})
	if !strings.HasPrefix(c.Addr(), "[::1]:") {
		t.Errorf("it is at %s", c.Addr())
	}
}

func TestBindAsksTheResolver(t *testing.T) {
	dns := &names{known: map[string][]netip.Addr{"here.invalid": {netip.IPv6Loopback(), netip.MustParseAddr("127.0.0.1")}}}
	if got := start(t, Config{ID: "a", Bind: "here.invalid:0", Resolver: dns}).Addr(); !strings.HasPrefix(got, "127.0.0.1:") {
		t.Errorf("it is at %s", got)
	}
	if _, err := tryStart(t, Config{ID: "b", Bind: "localhost:0", Resolver: dns}); err == nil {
		t.Error("it has started with a name that its Resolver does not know")
	}
}

func TestAdvertisePort(t *testing.T) {
	if got := start(t, Config{ID: "a", Advertise: "192.0.2.1:7"}).Addr(); got != "192.0.2.1:7" {
		t.Errorf("it is at %s", got)
	}
}

func TestAdvertiseChosenAddress(t *testing.T) {
	a, err := tryStart(t, Config{ID: "a", Bind: "0.0.0.0:0"})
	if chosen, none := address.Choose(t.Context(), nil, nil); (none != nil) != (err != nil) {
		t.Errorf("the host's address is %v, and Start returns %v", chosen, err)
	} else if err == nil && netip.MustParseAddrPort(a.Addr()).Addr() != chosen {
		t.Errorf("it is at %s, want %s", a.Addr(), chosen)
	}
}

func TestSettingsAsPeopleWriteThem(t *testing.T) {
	a, b := start(t, Config{ID: "a"}), start(t, Config{ID: "b"})
	c := start(t, Config{ID: "c", Bind: " 127.0.0.1:0\n", Advertise: "127.0.0.1 ", Join: []string{"", " " + a.Addr() + ", " + b.Addr() + ","}})
	meet(t, a, b, c)
}

func TestParseEntry(t *testing.T) {
	for entry, want := range map[string]string{
		"cache":                       "cache:7946",
		"cache:1":                     "cache:1",
		"cache.default.svc.":          "cache.default.svc.:7946",
		"10.0.0.1":                    "10.0.0.1:7946",
		"10.0.0.1:65535":              "10.0.0.1:65535",
		"::1":                         "[::1]:7946",
		"[::1]":                       "[::1]:7946",
		"[::1]:80":                    "[::1]:80",
		"":                            "",
		":7946":                       "",
		"cache:":                      "",
		"cache:0":                     "",
		"cache:65536":                 "",
		"cache:http":                  "",
		"cache:-1":                    "",
		"a:b:c":                       "",
		"[cache]":                     "",
		"[::1":                        "",
		"[::1]x":                      "",
		"fe80::1%eth0":                "",
		"0.0.0.0":                     "",
		"224.0.0.1:7946":              "",
		"http://cache":                "",
		"a,b":                         "",
		" cache":                      "",
		"name/10.0.0.1:1":             "",
		strings.Repeat("x", 254):      "",
		"user@cache:7946":             "",
		"ca\x00che":                   "",
		"[fe80::1%25eth0]:7946":       "",
		"[::ffff:10.0.0.1]:7946":      "10.0.0.1:7946",
		"cache.default.svc.local:443": "cache.default.svc.local:443",
	} {
		s, err := parseEntry(entry)
		switch {
		case want == "" && err == nil:
			t.Errorf("%q is %v, want an error", entry, s)
		case want == "" && !strings.Contains(err.Error(), fmt.Sprintf("gossip: Join entry %q", entry)):
			t.Errorf("%q: the error %v does not name it", entry, err)
		case want != "" && (err != nil || s.String() != want):
			t.Errorf("%q is %v, %v, want %s", entry, s, err, want)
		}
	}
}

func TestJoinEntryHidesAPassword(t *testing.T) {
	for _, entry := range []string{"redis://user:hunter2@cache:6379", "redis://:hunter2@cache", "redis://hunter2@cache", "user:hunter2@cache", "user:p@hunter2@cache:1"} {
		if _, err := parseEntry(entry); err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), "@cache") {
			t.Errorf("%q: %v, want an error with the host and without the password", entry, err)
		}
	}
}

func FuzzParseEntry(f *testing.F) {
	for _, s := range []string{"cache", "cache:1", "[::1]:80", "::1", "", ":", "[", "a:b:c"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, entry string) {
		s, err := parseEntry(entry)
		if err != nil {
			return
		}
		if again, err := parseEntry(s.String()); err != nil || again.String() != s.String() {
			t.Errorf("%q is %s, which is %v, %v", entry, s, again, err)
		}
	})
}
