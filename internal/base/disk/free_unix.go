//go:build linux || darwin || freebsd

package disk

import "syscall"

func freeBytes(dir string) (free uint64, known bool) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, false
	}
	return freeIn(&fs), fs.Blocks > 0 // some file systems report no size
}

func freeIn(fs *syscall.Statfs_t) uint64 { return uint64(max(fs.Bavail, 0)) * blockSize(fs) }
