//go:build unix

package daemon

import "syscall"

// openFiles returns how many files the process may have open. Go has already raised that as far as it can.
func openFiles() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return plentyOfFiles
	}
	return int(min(limit.Cur, plentyOfFiles))
}
