//go:build darwin || freebsd

package disk

import "syscall"

// blockSize returns the unit of the block counts in fs. On these systems that is Bsize, and the transfer size is Iosize.
func blockSize(fs *syscall.Statfs_t) uint64 { return uint64(fs.Bsize) }
