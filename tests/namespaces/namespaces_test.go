//go:build long

package namespaces

import (
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// Two hosts form one cluster without Advertise. Each has docker0 at 172.17.0.1.
func TestNamespacesAddressToSeeds(t *testing.T) {
	program := needNamespaces(t)
	for _, c := range []struct {
		name   string
		a, b   string // the addresses of eth0
		join   []string
		at, bt string // the hosts that they advertise
	}{
		{"docker0", "10.0.0.1/24", "10.0.0.2/24", []string{"10.0.0.1", "10.0.0.2"}, "10.0.0.1", "10.0.0.2"},
		{"a name", "10.0.0.1/24", "10.0.0.2/24", []string{"shop-peers"}, "10.0.0.1", "10.0.0.2"},
		{"only the first node in Join", "10.0.0.1/24", "10.0.0.2/24", []string{"10.0.0.1"}, "10.0.0.1", "10.0.0.2"},
		{"IPv6", "2a00:1::1/64", "2a00:1::2/64", []string{"2a00:1::1, 2a00:1::2"}, "[2a00:1::1]", "[2a00:1::2]"},
		{"public", "11.0.0.1/24", "11.0.0.2/24", []string{"11.0.0.1", "11.0.0.2"}, "11.0.0.1", "11.0.0.2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l := newLAN(t, program)
			start := func(addr, advertises string) *nodeProcess {
				h := l.host(addr)
				h.device("eth1", "192.168.9.9/24")
				h.ip("route add default via 192.168.9.1")
				h.etc("hosts", "10.0.0.1 shop-peers\n10.0.0.2 shop-peers\n")
				return h.start(map[string]any{"Join": c.join}, usualPorts(advertises))
			}
			a, b := start(c.a, c.at), start(c.b, c.bt)
			formOneCluster(t, a, b)
			if log := a.log.String() + b.log.String(); strings.Contains(log, "encryption") {
				t.Errorf("they warn of missing encryption:\n%s", log)
			}
		})
	}
}

// The first node has no seed to go by.
func TestNamespacesFirstNode(t *testing.T) {
	program := needNamespaces(t)
	for _, c := range []struct {
		name, eth0, eth1, gateway string
		settings                  map[string]any
		want                      string
	}{
		{name: "default route", eth0: "10.0.0.1/24", eth1: "192.168.9.9/24", gateway: "192.168.9.1", want: "192.168.9.9"},
		{name: "no default route", eth0: "10.0.0.1/24", want: "10.0.0.1"},
		{name: "public", eth0: "11.0.0.1/24", gateway: "11.0.0.254", want: "11.0.0.1"},
		{name: "public and private", eth0: "11.0.0.1/24", eth1: "10.0.0.1/24", gateway: "11.0.0.254", want: "10.0.0.1"},
		{name: "IPv6", eth0: "2a00:1::1/64", gateway: "2a00:1::fe", want: "[2a00:1::1]"},
		{name: "IPv6 and a link-local default route", eth0: "2a00:1::1/64", eth1: "169.254.172.2/22", gateway: "169.254.172.1", want: "[2a00:1::1]"},
		{name: "only docker0", eth0: "fe80::1/64", want: "172.17.0.1"},
		{name: "Join names loopback", eth0: "10.0.0.1/24", settings: map[string]any{"Join": []string{"127.0.0.1"}}, want: "10.0.0.1"},
		{name: "Join does not resolve", eth0: "10.0.0.1/24", gateway: "10.0.0.254", settings: map[string]any{"Join": []string{"shop-peers"}}, want: "10.0.0.1"},
		{name: "Peer has a host", eth0: "10.0.0.1/24", eth1: "10.1.0.1/24", gateway: "10.0.0.254", settings: map[string]any{"Peer": "10.1.0.1:7947"}, want: "10.1.0.1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			h := newLAN(t, program).host(c.eth0)
			h.etc("nsswitch.conf", "hosts: files\n")
			if c.eth1 != "" {
				h.device("eth1", c.eth1)
			}
			if c.gateway != "" {
				h.ip("route add default via " + c.gateway)
			}
			h.nft("table inet t { chain out { type filter hook output priority 0; oifname != lo meta l4proto { tcp, udp } counter; }; }")
			h.start(c.settings, usualPorts(c.want))
			if rules := h.nft("list ruleset"); !strings.Contains(rules, "counter packets 0 ") {
				t.Errorf("it has sent packets:\n%s", rules)
			}
		})
	}
}

// A container's ports are published on its host under other numbers.
func TestNamespacesPublishedPorts(t *testing.T) {
	l := newLAN(t, needNamespaces(t))
	host, container := l.host("10.0.0.1/24"), l.namespace()
	host.ip("link add veth0 up type veth peer name eth0 netns "+container.name, "addr add 172.18.0.1/16 dev veth0")
	container.ip("link set eth0 up", "addr add 172.18.0.2/16 dev eth0", "route add default via 172.18.0.1")
	mustRun(t, "", "ip", "netns", "exec", host.name, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
	host.nft(`table ip t {
		chain publish {
			type nat hook prerouting priority -100
			iifname eth0 meta l4proto { tcp, udp } th dport 17946 dnat to 172.18.0.2:7946
			iifname eth0 tcp dport 27947 dnat to 172.18.0.2:7947
		}
		chain out { type nat hook postrouting priority 100; oifname eth0 masquerade; }
	}`)
	join := []string{"10.0.0.1:17946", "10.0.0.2"}
	a := container.start(map[string]any{"Join": join, "Advertise": "10.0.0.1:17946,27947"}, "10.0.0.1:17946 10.0.0.1:27947")
	b := l.host("10.0.0.2/24").start(map[string]any{"Join": join}, usualPorts("10.0.0.2"))
	formOneCluster(t, a, b)
}

// The first node says that the second one cannot reach it.
func TestNamespacesUnreachable(t *testing.T) {
	program := needNamespaces(t)
	t.Run("docker0", func(t *testing.T) {
		t.Parallel()
		firstNodeIsUnreachable(newLAN(t, program), "172.17.0.1", "")
	})
	t.Run("closed peer port", func(t *testing.T) {
		t.Parallel()
		firstNodeIsUnreachable(newLAN(t, program), "", "tcp dport 7947 drop")
	})
	t.Run("Advertise is copied from the seed", func(t *testing.T) {
		t.Parallel()
		l, settings := newLAN(t, program), map[string]any{"Advertise": "10.0.0.1", "Join": []string{"10.0.0.1"}}
		owner := l.host("10.0.0.1/24").start(settings, usualPorts("10.0.0.1"))
		if got := l.host("10.0.0.2/24").launch(program, settings).line(); !strings.Contains(got, "both advertise 10.0.0.1:7947") {
			t.Errorf("Start says %s", got)
		}
		if got := owner.ask("ready"); got != noError {
			t.Errorf("the node that has the address says %s", got)
		}
	})
}

func firstNodeIsUnreachable(l *lan, advertise, firewall string) {
	h := l.host("10.0.0.1/24")
	h.nft("table inet t { chain in { type filter hook input priority 0; " + firewall + "\n}; }")
	first := h.launch(l.program, map[string]any{"Advertise": advertise})
	first.line()
	l.host("10.0.0.2/24").launch(l.program, map[string]any{"Advertise": "10.0.0.2", "Join": []string{"10.0.0.1"}})
	harness.Eventually(l.t, "Ready names Advertise", func() bool { return strings.Contains(first.ask("ready"), "check Advertise") })
	harness.Eventually(l.t, "the log names Advertise", func() bool { return strings.Contains(first.log.String(), "check Advertise") })
}

// Without UDP the cluster works. The log says what is blocked, and raises no other alarm.
func TestNamespacesBlockedUDP(t *testing.T) {
	l := newLAN(t, needNamespaces(t))
	first, h := l.host("10.0.0.1/24"), l.host("10.0.0.2/24")
	h.nft("table inet t { chain in { type filter hook input priority 0; udp dport 7946 drop; }; }")
	a := first.launch(l.program, map[string]any{"Advertise": "10.0.0.1"})
	a.line()
	b := h.start(map[string]any{"Join": []string{"10.0.0.1"}}, usualPorts("10.0.0.2"))
	harness.Eventually(t, "the log names UDP", func() bool { return strings.Contains(b.log.String(), "not by UDP") })
	formOneCluster(t, a, b)
	if log := b.log.String(); strings.Count(log, "Advertise") != 1 {
		t.Errorf("want one warning of addresses:\n%s", log)
	}
}
