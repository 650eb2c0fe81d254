//go:build unix && (!linux || race)

package socket

import "syscall"

// writeNow and readNow make normal system calls. The race detector sees what these do with
// their buffers.

func writeNow(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }

func readNow(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

// WakeMonitor does nothing, because the usual system calls keep the runtime's monitor awake.
func WakeMonitor() {}
