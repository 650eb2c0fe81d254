package redisfront

import "syscall"

// restrictSocket sets the mode before the file exists. So no other user can connect before Chmod,
// whatever the umask is.
func restrictSocket(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), socketMode) }) // Chmod follows
}
