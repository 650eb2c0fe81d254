//go:build long

package namespaces

import (
	"bufio"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Go's resolver reports only that the bare name does not exist, although the cluster's own domain has failed. Other pods
// may run, so this one must not serve alone.
func TestNamespacesSearchDomainFails(t *testing.T) {
	program := needNamespaces(t)
	server := filepath.Join(t.TempDir(), "dns")
	mustRun(t, "", "go", "build", "-buildvcs=false", "-o", server, "./testdata/dns")
	for _, c := range []struct{ name, failing, join, want string }{
		{"the cluster's domain fails", "cluster.local.", "peers", "server misbehaving"},
		{"the same with SRV records", "cluster.local.", "dnssrv+peers", "server misbehaving"},
		{"the first pod has no records yet", "elsewhere.", "peers", usualPorts("10.0.0.1")},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			h := newLAN(t, program).host("10.0.0.1/24")
			h.etc("nsswitch.conf", "hosts: dns\n")
			h.etc("resolv.conf", "nameserver 127.0.0.1\nsearch shop.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n")
			h.serveDNS(server, c.failing)
			if got := h.launch(program, map[string]any{"Join": []string{c.join}}).line(); !strings.Contains(got, c.want) {
				t.Errorf("the node says %q, want %q", got, c.want)
			}
		})
	}
}

// serveDNS runs testdata/dns until the test ends.
func (ns *namespace) serveDNS(program, failingDomain string) {
	cmd := exec.CommandContext(ns.t.Context(), "ip", "netns", "exec", ns.name, program, failingDomain)
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		ns.t.Fatal(err)
	}
	ns.t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	if !bufio.NewScanner(output).Scan() {
		ns.t.Fatal("the DNS server has ended")
	}
}
