//go:build long

package membership

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/config/address"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimReadinessOfALoneNode(t *testing.T) {
	const ready = "<nil>"
	type row struct{ join, resolvesLater, want string }
	rows := []row{
		{"${PEERS}", "", "no host name has"},
		{"$PEERS:7946,dns+$(PEERS),dnssrv+{{.Peers}},<peers>,dnsrv+peers", "", "no host name has"},
		{"{{ .Values.peers }}", "", "no host name has"},
		{"${{ env.PEERS }}", "", "no host name has"},
		{"dns+{{- .Release.Name }}-peers:7946", "", "no host name has"},
		{"${PEERS},peers", "", ready},
		{"dns+Shop_peers-1.test.:7946", "", ready},
		{"127.9.9.9", "", ready},
		{"", "", ready},
		{"peers", "127.9.9.9", ready},
		{"peers", "203.0.113.7", "set Bind"},
	}
	if own := ownAddress(); own != "" {
		rows = append(rows, row{"peers", own, ready})
	}
	for _, c := range rows {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			var dns noRecords
			start := func(name, join string) *cluster.Node {
				h := s.Host()
				cfg := s.Config(name, h, h.Process(), []string{join})
				harness.Env(&cfg).Resolver = &dns
				n, err := cluster.Start(context.Background(), cfg)
				if err != nil {
					s.T.Fatalf("%+v: %v", c, err)
				}
				return n
			}
			n := start("lone", c.join)
			defer n.Close()
			if c.resolvesLater != "" {
				dns.Set(netip.MustParseAddr(c.resolvesLater))
				time.Sleep(20 * time.Second)
			}
			if got := fmt.Sprint(n.Ready()); !strings.Contains(got, c.want) {
				t.Errorf("%+v: Ready returns %s", c, got)
			}
			defer start("second", n.GossipAddr()).Close()
			time.Sleep(time.Second)
			if err := n.Ready(); err != nil {
				t.Errorf("%+v: with another member: %v", c, err)
			}
		})
	}
}

// noRecords is a resolver without SRV records.
type noRecords struct{ harness.Names }

func (*noRecords) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	return "", nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
}

// ownAddress returns an address of this machine beyond loopback, if it has one.
func ownAddress() string {
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() && address.IsOwn(p.Addr()) {
			return p.Addr().String()
		}
	}
	return ""
}
