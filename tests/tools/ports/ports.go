// Package ports finds ports for tests that must name one before anything listens on it.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// Systems do not give out these ports by themselves, so no listener on port 0 and no
// outgoing connection takes one before the test uses it.
const first, count = 20_000, 10_000

// Find returns a port on loopback that is free for TCP and UDP.
func Find() (int, error) {
	for range 100 {
		if port := first + rand.IntN(count); isFree(Addr(port)) {
			return port, nil
		}
	}
	return 0, fmt.Errorf("found no free port from %d to %d", first, first+count-1)
}

// Free is Find for a test, which fails if there is no port.
func Free(t testing.TB) int {
	t.Helper()
	port, err := Find()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// Addr returns the address of a port on loopback.
func Addr(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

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
