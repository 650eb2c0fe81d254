//go:build !unix

package outbox

import "net"

// direct cannot write without waiting on this system, so all bytes go through the queue.
type direct struct{}

func (*direct) open(net.Conn) {}

func (*direct) write([]byte) int { return 0 }
