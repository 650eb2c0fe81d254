package disk

import (
	"cmp"
	"syscall"
)

// blockSize is the unit of the counts. On Linux, Bsize is only the best size for a transfer, such as 1 MiB on virtiofs.
func blockSize(fs *syscall.Statfs_t) uint64 { return uint64(cmp.Or(fs.Frsize, fs.Bsize)) }
