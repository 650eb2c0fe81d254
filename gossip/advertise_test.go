package gossip

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// guessing is a host that advertises an address which nobody reaches.
type guessing struct{ *host }

func (guessing) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(172, 18, 0, 3), DefaultPort, nil
}

// lateName has no address until it is set.
type lateName struct{ atomic.Pointer[[]netip.Addr] }

func (n *lateName) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	if list := n.Load(); list != nil {
		return *list, nil
	}
	return nil, nil
}

// A node corrects its address when its seeds get theirs, and keeps it once it has a member.
func TestReadvertise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := newNetwork(t)
		here, there := network.host(0), network.host(1)
		var name lateName
		var choices atomic.Int32
		a := start(t, Config{
			ID: "a", Join: []string{"peers"}, Resolver: &name,
			Transport: func(string) (memberlist.Transport, error) { return guessing{here}, nil },
			Readvertise: func([]netip.Addr) netip.Addr {
				choices.Add(1)
				return here.addr.Addr()
			},
		})
		b := start(t, Config{ID: "b", Transport: there.open})
		time.Sleep(time.Minute)
		name.Store(&[]netip.Addr{there.addr.Addr()})
		meet(t, a, b)
		time.Sleep(time.Minute)
		if got := b.Members(); len(got) != 1 || got[0].Addr != here.addr.String() || a.Addr() != got[0].Addr || choices.Load() != 1 {
			t.Errorf("after %d choices it advertises %s, and the other knows %v", choices.Load(), a.Addr(), got)
		}
	})
}
