package address

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// The tests in tests/namespaces ask a real routing table.
func TestChoose(t *testing.T) {
	const docker = "172.17.0.1/16! " // "!" marks an internal interface
	for _, c := range []struct{ name, own, byDefault, seeds, want string }{
		{"route to a seed", docker + "10.0.0.1/24 10.1.0.1/24", "10.0.0.1", "10.1.0.2", "10.1.0.1"},
		{"a public seed", docker + "10.0.0.1/24 11.0.0.1/24", "11.0.0.1", "12.0.0.2", "11.0.0.1"},
		{"itself and another", "10.0.0.1/24 10.1.0.1/24", "10.0.0.1", "10.0.0.1 10.1.0.2", "10.1.0.1"},
		{"only itself", "10.0.0.1/24 10.1.0.1/24", "10.0.0.1", "10.1.0.1", "10.1.0.1"},
		{"only its docker0", docker + "10.0.0.1/24", "", "172.17.0.1", "10.0.0.1"},
		{"a container and a host", docker + "10.0.0.1/24", "", "172.17.0.2 10.0.0.2", "10.0.0.1"},
		{"only a container", docker + "10.0.0.1/24", "10.0.0.1", "172.17.0.2", "172.17.0.1"},
		{"loopback", "127.0.0.1/8! 10.0.0.1/24", "", "127.0.0.1 127.0.1.1", "10.0.0.1"},
		{"no route to the seed", docker + "2a00::1/64", "", "10.0.0.2", "2a00::1"},
		{"one family has a route", docker + "2a00::1/64", "", "10.0.0.2 2a00::2", "2a00::1"},
		{"a link-local seed", "10.0.0.1/24 169.254.0.1/16", "", "169.254.0.2", "169.254.0.1"},
		{"a link-local default route", "169.254.0.1/16 2a00::1/64", "169.254.0.1", "10.0.0.2 2a00::2", "2a00::1"},
		{"default route", docker + "10.0.0.1/24 10.1.0.1/24", "10.1.0.1", "", "10.1.0.1"},
		{"public default route", docker + "12.0.0.1/24 11.0.0.1/24", "11.0.0.1", "", "11.0.0.1"},
		{"private beside public", docker + "11.0.0.1/24 10.0.0.1/24", "11.0.0.1", "", "10.0.0.1"},
		{"only docker0", "127.0.0.1/8! " + docker, "", "", "172.17.0.1"},
		{"nothing", "127.0.0.1/8! fe80::1/64", "", "", ""},
	} {
		var h host
		var networks []netip.Prefix
		for text := range strings.FieldsSeq(c.own) {
			text, internal := strings.CutSuffix(text, "!")
			p := netip.MustParsePrefix(text)
			h.own, networks = append(h.own, local{p.Addr(), internal}), append(networks, p)
		}
		h.source = func(to netip.Addr) netip.Addr {
			if i := slices.IndexFunc(networks, func(p netip.Prefix) bool { return p.Contains(to) }); i >= 0 {
				return networks[i].Addr()
			}
			if from, _ := netip.ParseAddr(c.byDefault); from.Is4() == to.Is4() {
				return from
			}
			return netip.Addr{}
		}
		got, err := h.choose(resolve(t.Context(), nil, strings.Fields(c.seeds)))
		if want, _ := netip.ParseAddr(c.want); got != want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %v, %v, want %q", c.name, got, err, c.want)
		}
	}
}

func TestSplit(t *testing.T) {
	got := Split([]string{"", " a:1 ", "b,c, d\t[::1]:2\r\n", ",,"})
	if want := []string{"a:1", "b", "c", "d", "[::1]:2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWinsockNumbers(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: os.NewSyscallError("connectex", syscall.Errno(10061))}
	if !isErrno("windows", refused, syscall.ECONNREFUSED) {
		t.Error("on Windows 10061 is a refusal")
	}
	if isErrno("linux", refused, syscall.ECONNREFUSED) || isErrno("windows", refused, syscall.ECONNRESET) {
		t.Error("10061 is taken for another error")
	}
}
