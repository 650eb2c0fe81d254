//go:build long

package simnet

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func packetArrives(from, to memberlist.Transport, size int) bool {
	_, _ = from.WriteTo(make([]byte, size), "10.0.0.2:7946")
	select {
	case <-to.PacketCh():
		return true
	case <-time.After(time.Second):
		return false
	}
}

func TestFilterDropsOnlyStreams(t *testing.T) {
	for _, filter := range []Filter{PlainStreams, AllStreams} {
		simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
			x, y := connect(t, a, b)
			from, to := transports(t, a, b)
			n.SetLink("a", "b", Link{Latency: lat, Filter: filter})

			if !packetArrives(from, to, 100) {
				t.Error("a packet is lost")
			}
			if _, err := dialErr(a, addrB, time.Second); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("a dial returns %v", err)
			}
			if _, err := from.DialTimeout("10.0.0.2:7946", time.Second); (err == nil) != (filter == PlainStreams) {
				t.Errorf("with the filter %d, the dial of a transport returns %v", filter, err)
			}
			write(t, x, "late")
			_ = y.SetReadDeadline(time.Now().Add(5 * time.Second))
			fails(t, y, os.ErrDeadlineExceeded)

			n.SetLink("a", "b", Link{Latency: lat})
			_ = y.SetReadDeadline(time.Time{})
			read(t, y, "late")
		})
	}
}

func TestMTUDropsOnlyWhatIsLonger(t *testing.T) {
	simulated(t, Link{Latency: lat, MTU: 1400}, func(t *testing.T, n *Network, a, b *Process) {
		from, to := transports(t, a, b)
		if !packetArrives(from, to, 1400-packetHeader) || packetArrives(from, to, 1401-packetHeader) {
			t.Error("the limit of packets is not the MTU")
		}

		x, y := connect(t, a, b)
		long := strings.Repeat("x", 1400)
		write(t, x, "before")
		write(t, x, long)
		write(t, x, "after")
		read(t, y, "before")
		_ = y.SetReadDeadline(time.Now().Add(5 * time.Second))
		fails(t, y, os.ErrDeadlineExceeded)

		n.SetLink("a", "b", Link{Latency: lat})
		_ = y.SetReadDeadline(time.Time{})
		read(t, y, long+"after")
	})
}
