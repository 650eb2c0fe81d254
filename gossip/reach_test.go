package gossip

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// withoutUDP is a host whose packets are lost.
type withoutUDP struct{ *host }

func (withoutUDP) WriteTo([]byte, string) (time.Time, error) { return time.Now(), nil }

func TestBlockedUDPIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, _, all := simulate(t, 1)
		h := withoutUDP{network.host(1)}
		all = append(all, start(t, Config{ID: "n1", Join: []string{all[0].Addr()}, Transport: func(string) (memberlist.Transport, error) { return h, nil }}))
		time.Sleep(5 * time.Minute)
		for _, p := range all {
			if got := p.logs.String(); strings.Count(got, "not by UDP") != 1 || !p.Reached() {
				t.Errorf("reached: %v; want one warning:\n%s", p.Reached(), got)
			}
		}
	})
}

func TestLostPacketsAreNoBlockedUDP(t *testing.T) {
	w := udpWatch{warn: func(string) { t.Error("it warns") }}
	for range 5 {
		for range udpFailures - 1 {
			w.read("gossip: Was able to connect to n1 over TCP but UDP probes failed, network may be misconfigured")
		}
		w.NotifyPingComplete(&memberlist.Node{Name: "n1"}, 0, nil)
	}
}

// public is a host with a public address.
type public struct{ *host }

func (public) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(11, 0, 0, 1), DefaultPort, nil
}

func TestNoWarningOfPublicAddress(t *testing.T) {
	h := public{newNetwork(t).host(0)}
	a := start(t, Config{ID: "a", Transport: func(string) (memberlist.Transport, error) { return h, nil }})
	if got := a.logs.String(); got != "" {
		t.Errorf("it logs:\n%s", got)
	}
}
