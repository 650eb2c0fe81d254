//go:build !race

package socket

import (
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A usual system call tells Go's scheduler that it may take long. If the process was idle, that wakes the
// runtime's monitor thread, which costs about as much as a short call itself. A raw call does not.
//
// But only the monitor preempts a busy goroutine, and it sleeps until the next usual call or the next timer.
// So a usual call starts a timer, and calls are raw only until that fires. Preemption then comes at most
// rawFor later than in other Go programs.
const rawFor = 10 * time.Millisecond

// process is nil unless UseRawCalls was called. It is global because the scheduler is.
var process atomic.Pointer[rawPeriod]

// UseRawCalls makes most system calls of this package cheaper, in the whole process. That changes how
// its goroutines are scheduled, so only a program may call it, and never the library.
func UseRawCalls() { process.Store(newRawPeriod()) }

// rawPeriod is the time from a usual call until its timer fires.
type rawPeriod struct {
	open  atomic.Bool
	timer *time.Timer
}

func newRawPeriod() *rawPeriod {
	p := new(rawPeriod)
	p.timer = time.AfterFunc(rawFor, func() { p.open.Store(false) })
	return p
}

// allows reports whether the next call may be raw. If not, the caller must make a usual one.
func (p *rawPeriod) allows() bool {
	if p == nil {
		return false
	}
	if p.open.Load() {
		return true
	}
	p.open.Store(true)
	p.timer.Reset(rawFor)
	return false
}

func writeNow(fd uintptr, b []byte) (int, error) {
	if process.Load().allows() {
		return raw(unix.SYS_SENDTO, fd, b, unix.MSG_NOSIGNAL)
	}
	return syscall.Write(int(fd), b)
}

func readNow(fd uintptr, b []byte) (int, error) {
	if process.Load().allows() {
		return raw(unix.SYS_RECVFROM, fd, b, 0)
	}
	return syscall.Read(int(fd), b)
}

// raw makes a call during which the scheduler cannot use the processor, so maxCall limits its length. It is
// given sendto and recvfrom, because write and read first pass through the kernel's layer for files.
func raw(call, fd uintptr, b []byte, flags uintptr) (int, error) {
	n, _, errno := syscall.RawSyscall6(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
