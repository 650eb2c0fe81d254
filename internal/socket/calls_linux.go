//go:build !race

package socket

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// writeNow and readNow make system calls without telling Go's scheduler. Otherwise the
// scheduler would prepare for a long call. In an idle process that wakes a runtime thread
// (sysmon), which finds nothing to do. For a node with few requests that would cost more than
// the call itself. During the call the scheduler cannot use the processor, so maxCall limits
// its length.
//
// They use sendto and recvfrom, because write and read first pass through the kernel's layer for files.

func writeNow(fd uintptr, b []byte) (int, error) {
	return bare(unix.SYS_SENDTO, fd, b, unix.MSG_NOSIGNAL)
}

func readNow(fd uintptr, b []byte) (int, error) { return bare(unix.SYS_RECVFROM, fd, b, 0) }

// WakeMonitor wakes that thread, with the cheapest usual system call. Call it before work that may take
// many milliseconds. Only that thread preempts a busy goroutine and polls the network meanwhile, and
// it sleeps until the process's next timer.
func WakeMonitor() { _, _, _ = syscall.Syscall(unix.SYS_GETPID, 0, 0, 0) }

func bare(call, fd uintptr, b []byte, flags uintptr) (int, error) {
	n, _, errno := syscall.RawSyscall6(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
