//go:build unix

package daemon

import "syscall"

// openFiles returns how many files the process may have open. Go raises the soft limit to the hard limit at startup.
func openFiles() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return plentyOfFiles
	}
	return int(min(limit.Cur, plentyOfFiles))
}
