package testutil

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// Systems do not give out these ports by themselves, so no listener on port 0 and no
// outgoing connection takes one before the test uses it.
const first, count = 20_000, 10_000

// FindPort returns a port on loopback that is free for TCP and UDP.
func FindPort() (int, error) {
	for range 100 {
		if port := first + rand.IntN(count); isFree(Loopback(port)) {
			return port, nil
		}
	}
	return 0, fmt.Errorf("found no free port from %d to %d", first, first+count-1)
}

// FreePort is FindPort for a test, which fails if there is no port.
func FreePort(t testing.TB) int {
	t.Helper()
	port, err := FindPort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// Loopback returns the address of a port on loopback.
func Loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

func isFree(addr string) bool {
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	_ = tcp.Close()
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	_ = udp.Close()
	return true
}
