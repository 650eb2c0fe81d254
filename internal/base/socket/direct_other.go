//go:build !unix

package socket

import "net"

// Direct does not exist on this system.
type Direct struct{ net.Conn }

// NewReader returns nil.
func NewReader(net.Conn) *Direct { return nil }

// NewWriter returns nil.
func NewWriter(net.Conn) *Direct { return nil }

// Some does nothing.
func (*Direct) Some([]byte) (int, error) { return 0, nil }

// Ended returns false.
func (*Direct) Ended() bool { return false }

// UseRawCalls does nothing.
func UseRawCalls() {}
