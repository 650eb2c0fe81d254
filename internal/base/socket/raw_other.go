//go:build unix && (!linux || race)

package socket

import "syscall"

// UseRawCalls does nothing. Only Linux has raw calls, and the race detector would not see what they do
// with their buffers.
func UseRawCalls() {}

func writeNow(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }

func readNow(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }
