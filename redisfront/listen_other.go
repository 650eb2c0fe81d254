//go:build !linux

package redisfront

import "syscall"

// restrictSocket does nothing on this system, so a new Unix socket's permissions follow the umask until the later Chmod.
func restrictSocket(_, _ string, _ syscall.RawConn) error { return nil }
