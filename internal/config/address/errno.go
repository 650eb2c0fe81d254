package address

import (
	"errors"
	"runtime"
	"syscall"
)

// winsock has Windows' numbers of socket errors. There, syscall.ECONNREFUSED and the like are
// numbers that Go has invented, and no socket returns them.
var winsock = map[syscall.Errno]syscall.Errno{
	syscall.EADDRINUSE:   10048, // WSAEADDRINUSE
	syscall.EPIPE:        10053, // WSAECONNABORTED
	syscall.ECONNRESET:   10054, // WSAECONNRESET
	syscall.ECONNREFUSED: 10061, // WSAECONNREFUSED
}

// IsErrno is errors.Is for a socket error, on Windows too.
func IsErrno(err error, want syscall.Errno) bool { return isErrno(runtime.GOOS, err, want) }

func isErrno(system string, err error, want syscall.Errno) bool {
	if number, known := winsock[want]; known && system == "windows" && errors.Is(err, number) {
		return true
	}
	return errors.Is(err, want)
}
