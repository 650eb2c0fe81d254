//go:build long

package namespaces

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

// As in Docker Swarm, the default route leads into a network that no other host reaches, and the name in
// Join has an address only when that node serves.
func TestNamespacesNameComesLate(t *testing.T) {
	program := needNamespaces(t)
	start := func(l *lan, number int, hosts string, join []string, advertises string) (*namespace, *nodeProcess) {
		h := l.host(fmt.Sprintf("10.0.0.%d/24", number))
		h.device("eth1", "172.18.0.3/16")
		h.ip("route add default via 172.18.0.1")
		h.etc("nsswitch.conf", "hosts: files\n")
		h.etc("hosts", hosts)
		return h, h.start(map[string]any{"Join": join}, usualPorts(advertises))
	}
	name := []string{"shop-peers"}
	for what, join := range map[string][]string{"one after another": name, "the first node has no Join": nil} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			l := newLAN(t, program)
			_, a := start(l, 1, "", join, "172.18.0.3")
			_, b := start(l, 2, "10.0.0.1 shop-peers\n", name, "10.0.0.2")
			formOneCluster(t, a, b)
			client := l.host("10.0.0.3/24").launch(program, map[string]any{"Client": true, "Join": []string{"10.0.0.1"}})
			client.line()
			formOneCluster(t, client, b)
		})
	}
	t.Run("both start alone", func(t *testing.T) {
		t.Parallel()
		l := newLAN(t, program)
		ha, a := start(l, 1, "", name, "172.18.0.3")
		hb, b := start(l, 2, "", name, "172.18.0.3")
		ha.etc("hosts", "10.0.0.1 shop-peers\n10.0.0.2 shop-peers\n")
		hb.etc("hosts", "10.0.0.1 shop-peers\n10.0.0.2 shop-peers\n")
		harness.Eventually(t, "they meet", func() bool { return a.ask("owners") == "2" && b.ask("owners") == "2" })
		formOneCluster(t, a, b)
	})
}
