package gossip

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

const virtualAddr = "10.9.9.9:7946"

// balanced is a host for which every tenth connection to virtualAddr leads to other, once that is set, and the rest back to itself.
type balanced struct {
	*host
	other atomic.Pointer[host]
	dials atomic.Int64
}

func (b *balanced) open(string) (memberlist.Transport, error) { return b, nil }

func (b *balanced) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == virtualAddr {
		addr = b.addr.String()
		if other := b.other.Load(); b.dials.Add(1)%10 == 0 && other != nil {
			addr = other.addr.String()
		}
	}
	return b.host.DialTimeout(addr, timeout)
}

func TestVirtualAddress(t *testing.T) {
	for _, isThereFirst := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			net := newNetwork(t)
			here, there := &balanced{host: net.host(0)}, net.host(1)
			start(t, Config{ID: "b", Transport: there.open})
			if isThereFirst {
				here.other.Store(there)
			}
			a := start(t, Config{ID: "a", Transport: here.open, Join: []string{virtualAddr}})
			until(t, "the first search has ended", func() bool { return a.Seeds()[0].Tried })
			if !isThereFirst {
				skipNone := func(string) bool { return false }
				if !a.TrySeeds(skipNone) || a.ids() != "" {
					t.Errorf("a lone node is in doubt, or has the members %q", a.ids())
				}
				here.other.Store(there)
				here.dials.Store(0)
				a.TrySeeds(skipNone)
			}
			if a.ids() != "b" {
				t.Errorf("b was there first: %t; the members are %q, and the seeds %v", isThereFirst, a.ids(), a.Seeds())
			}
			if log := a.logs.String(); strings.Contains(log, "level=WARN") || strings.Contains(log, "level=ERROR") {
				t.Errorf("the log has %s", log)
			}
		})
	}
}
