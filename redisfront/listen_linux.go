package redisfront

import "syscall"

// restrictSocket sets a Unix socket's permissions before its file is created. So no other user can connect before the
// later Chmod, whatever the umask is.
func restrictSocket(_, _ string, c syscall.RawConn) error {
	// An error is ignored, because listenUnix also calls Chmod.
	return c.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), socketMode) })
}
