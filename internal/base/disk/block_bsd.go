//go:build darwin || freebsd

package disk

import "syscall"

// blockSize is the unit of the counts. These systems have the size for transfers in Iosize.
func blockSize(fs *syscall.Statfs_t) uint64 { return uint64(fs.Bsize) }
