//go:build !linux

package redisfront

import "syscall"

// restrictSocket does nothing: on this system the umask decides until Chmod.
func restrictSocket(_, _ string, _ syscall.RawConn) error { return nil }
