package gossip

import (
	"errors"
	"net"
	"os"
	"testing"
)

func TestPortsThatAreClosedToUDP(t *testing.T) {
	for closed, want := range map[int]error{600: nil, maxBinds: os.ErrPermission} {
		tries := 0
		tcp, udp, err := listenOnOnePort(DefaultBind, func(network string, at *net.UDPAddr) (*net.UDPConn, error) {
			tries++
			if tries <= closed {
				return nil, os.ErrPermission
			}
			return net.ListenUDP(network, at)
		})
		if err == nil {
			err = errors.Join(tcp.Close(), udp.Close())
		}
		if !errors.Is(err, want) {
			t.Errorf("with %d closed ports in a row: %v, want %v", closed, err, want)
		}
	}
}
