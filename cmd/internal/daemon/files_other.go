//go:build !unix

package daemon

// openFiles returns how many files the process may have open. Windows has no such limit for sockets.
func openFiles() int { return plentyOfFiles }
