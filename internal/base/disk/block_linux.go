package disk

import (
	"cmp"
	"syscall"
)

// blockSize returns the unit of the block counts in fs. On Linux that is Frsize, because Bsize is only the preferred
// transfer size, such as 1 MiB on virtiofs.
func blockSize(fs *syscall.Statfs_t) uint64 { return uint64(cmp.Or(fs.Frsize, fs.Bsize)) }
